extension MemberConfiguration {
    /// The name under which this member serves the clients in its own process; see `RPCServer.serveOwnProcess(at:)`.
    /// It differs between the members that a test runs in one process.
    public var ownSocketName: String { "@own-" + String(UInt(bitPattern: dataDirectory.hashValue), radix: 16) }

    /// The endpoint of this member for clients in its own process. They need neither TLS nor a login, and act as root.
    /// It means nothing in any other process.
    public var ownEndpoint: String { "unix://" + ownSocketName }
}
