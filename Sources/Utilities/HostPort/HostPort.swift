// # HostPort: network addresses as people write them
//
// `HostAndPort` splits and prints `HOST:PORT`, and knows which hosts are loopback. `IPNetwork` is a range of addresses.
// Neither resolves a name. Flags differ in the spellings that they accept, so a flag with rules of its own checks the
// `HostAndPort.Parts` itself.
