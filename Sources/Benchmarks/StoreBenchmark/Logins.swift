/// The user whose requests are measured. It is not root, so each request's keys are checked.
enum BenchUser {
    static let name = Array("bench".utf8)
    private static let root = Array("root".utf8)
    static let password = Array("a password for the bench".utf8)

    /// An `AuthenticateRequest`, or an `AuthUserAddRequest`: name 1, password 2.
    static func credentials(_ name: [UInt8] = name) -> ProtoMessage {
        var request = ProtoMessage()
        request.field(1, name)
        request.field(2, password)
        return request
    }

    /// Adds root and this user, switches logins on, and returns the tokens of both.
    static func enableLogins(on connection: LoadConnection) throws -> (user: String, root: String) {
        var role = ProtoMessage()
        role.field(1, name)
        _ = try connection.call(.roleAdd, role)
        // Permission: READWRITE, from `a` to `z`.
        var permission = ProtoMessage()
        permission.field(1, 2 as UInt64)
        permission.field(2, "a".utf8)
        permission.field(3, "z".utf8)
        role.field(2, permission)
        _ = try connection.call(.roleGrantPermission, role)
        for user in [root, name] {
            _ = try connection.call(.userAdd, credentials(user))
            var grant = ProtoMessage()
            grant.field(1, user)
            grant.field(2, user)
            _ = try connection.call(.userGrantRole, grant)
        }
        _ = try connection.call(.authEnable, ProtoMessage())
        return (try token(of: name, on: connection), try token(of: root, on: connection))
    }

    private static func token(of user: [UInt8], on connection: LoadConnection) throws -> String {
        let token = try connection.call(.authenticate, credentials(user)).withUnsafeBytes { answer in
            FieldSequence.part(2, in: answer).map { String(decoding: $0, as: UTF8.self) }
        }
        guard let token else { throw BenchError("the login brought no token") }
        return token
    }
}

extension TestCluster {
    /// Sends `logins` logins to the leader at once, and measures the p99 of another client's puts meanwhile.
    ///
    /// Under this load etcd lets requests time out and elects leaders. These are counted for it, and void gulpd's figure.
    func measureLoginBurst(logins: Int, keys: BenchKeys, _ load: Load) throws -> Figures {
        let leader = try leader().endpoint
        let termBefore = try term()
        let puts = try LoadGenerator(Puts(keys), endpoints: [leader], connections: load.connections)
        let crowd = try ConnectionSet(
            endpoints: [Endpoint(port: leader.port, certificates: leader.certificates)], count: 100)
        var (answered, refused) = (0, 0)
        for number in 0..<logins {
            let connection = crowd.connections[number % crowd.connections.count]
            connection.onAnswer = { _, answer in
                answered += 1
                if answer == nil { refused += 1 }
            }
            connection.send(BenchUser.credentials().bytes, at: try connection.open(.authenticate), ends: true)
        }
        let start = now()
        for connection in crowd.connections { try connection.flush() }
        let result = try puts.run(load)
        try crowd.serve(deadline: start + 600_000_000_000) { answered == logins }
        var figures = Figures(result, percentile: 99)
        figures.details["logins took s"] = Double(now() - start) / 1e9
        let faults = ["failed logins": refused, "failed puts": result.wrong, "elections": try term() - termBefore]
        for (name, count) in faults where count > 0 {
            guard contestant == .etcd else { throw BenchError("there were \(count) \(name)") }
            figures.details[name] = Double(count)
        }
        return figures
    }

    private func term() throws -> Int {
        try awaitService(members[0])
        // StatusResponse: raftTerm 6.
        return try status(of: members[0]).withUnsafeBytes { Int(FieldSequence.number(6, in: $0)) }
    }
}
