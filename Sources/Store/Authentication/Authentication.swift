// # Authentication: passwords and tokens
//
// This module finds out who a caller is. `StateMachine` decides what that caller may do.
//
//     password ──► HashingQueue ──► Password.matches ──► a token ──► TokenCache ──► TokenHolder
//                  (own threads)                         │           (one per loop)
//                                                        ├─ simple: SimpleTokens, filled from the log
//                                                        └─ JWT: WebTokens, signed by a SigningKey
//
// - `Password` makes and checks bcrypt hashes that etcd reads too. `HashingQueue` keeps that work off all other threads.
// - `TokenScheme` is the kind of token that a member uses.
// - `TokenCache` recognises a token that it has seen, without a lock, an allocation or a signature check.
//
// No error or description here contains a password, a token or a key.
