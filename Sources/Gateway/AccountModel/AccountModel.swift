// AccountModel has the values of people, organisations, keys, the catalogue and the audit, as the REST API shows them,
// and the rules that need no database: emails, passwords, one-time codes, a provider's groups, SSH keys, signatures and
// the cache of credentials.
//
// The gateway and `megam` share it. `Accounts` keeps these values in SQL and serves them.
