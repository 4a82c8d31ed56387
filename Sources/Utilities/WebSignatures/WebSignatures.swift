// # WebSignatures: the signatures of JSON Web Tokens, computed by OpenSSL
//
// A `SigningKey` signs and verifies by one `SigningMethod` (RFC 7518). The store's logins and the gateway's single
// sign-on both use it, and each judges the claims by its own rules.
