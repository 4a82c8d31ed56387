// # GoValues: values as Go's standard library reads and prints them
//
// etcd and etcdctl are Go programs, so their users write flags in Go's syntax and their scripts match Go's error texts.
//
// - `GoDuration` reads and prints durations such as `1m30s`.
// - `GoSyntax` reads truth values and integers.
// - `QuotedBytes` quotes as `%q` does, and `GoQuotedText` reads such text back.
//
// The caller checks ranges and names the flag in its message.
