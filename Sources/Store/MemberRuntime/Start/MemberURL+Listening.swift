import MemberIdentity

extension MemberURL {
    /// The host to listen on. `localhost` is the same address everywhere, where a resolver might give ::1 or 127.0.0.1.
    package var hostToBind: String { host == "localhost" && !scheme.isLocalSocket ? "127.0.0.1" : host }

    /// Whether both name the same socket, one with TLS and one without. Port 0 names a new socket each time.
    package func differsOnlyInTLS(from other: MemberURL) -> Bool {
        scheme.isSecure != other.scheme.isSecure && scheme.isLocalSocket == other.scheme.isLocalSocket
            && hostToBind == other.hostToBind && port == other.port && (port != 0 || scheme.isLocalSocket)
    }
}
