#include <openssl/crypto.h>

// By default `exit` makes OpenSSL free its locks, and an event loop that is still in a handshake then crashes.
// Only the first call into OpenSSL can switch that off, so this one runs before `main`.
__attribute__((constructor)) static void keep_openssl_at_exit(void) { OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL); }
