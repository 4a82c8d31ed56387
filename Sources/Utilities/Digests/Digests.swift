// # Digests: hashes and HMACs, computed by OpenSSL
//
// `Digest` hashes bytes that are in memory, and `SHA256` hashes a stream. Digests are bytes; `hexadecimal` prints them.
// Checksums against damage on a disk or a wire are in `ByteCoding`.
