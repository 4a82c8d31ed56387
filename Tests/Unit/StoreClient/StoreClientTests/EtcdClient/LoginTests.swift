import EtcdClient
import TestSupport
import Testing

private let ann = EtcdCredentials(user: "ann", password: "ann's")

extension WithServers {
    @Suite struct Logins {
        @Test(arguments: SecuredKind.current) func oneLoginServesAllCallsAndAWrongPasswordIsNotHammered(
            kind: SecuredKind
        )
            async throws
        {
            try await SecuredStore.with(kind) { store in
                try await store.start()
                let root = try await store.addUsers()
                try await root.enableAuthentication()
                _ = try await root.users()
                let client = try store.client(ann)
                for round in 1...2 {
                    let before = try await store.loginCount()
                    try await withThrowingDiscardingTaskGroup { group in
                        for index in 0..<40 { group.addTask { try await client.put("a/\(round)/\(index)", "") } }
                    }
                    #expect(try await store.loginCount() == before + 1)
                    // This voids her token.
                    try await root.changePassword(of: "ann", to: "ann's")
                }
                // A refused write is executed once when it is sent again.
                #expect(try await client.get(.prefix("a/")).kvs.map(\.version) == Array(repeating: 1, count: 80))
                #expect(try await refusal { try await client.get("b") }.loginReason == .permissionDenied)
                #expect(try await refusal { try await store.client().get("a/1") }.loginReason == .userNameEmpty)

                try store.write("wrong\n", to: "password")
                let wrong = try store.client(EtcdCredentials(user: "ann", passwordFile: store.path("password")))
                let before = try await store.loginCount()
                for _ in 0..<200 {
                    let error = try await refusal { try await wrong.put("a/1", "") }
                    #expect(error.loginReason == .authenticationFailed && !error.mayHaveBeenExecuted)
                }
                var watch = wrong.watch("a/1").makeAsyncIterator()
                #expect(try await refusal { try await watch.next() }.loginReason == .authenticationFailed)
                #expect(try await store.loginCount() < before + 10)
                try store.write("ann's\r\n", to: "password")
                try await eventually("the corrected file is read") { (try? await wrong.get("a/1")) != nil }

                let given = try store.client(token: await root.token(forUser: "ann", password: "ann's"))
                _ = try await given.get("a/1")
                try await root.changePassword(of: "ann", to: "another")
                #expect(try await refusal { try await given.get("a/1") }.loginReason == .invalidAuthToken)
            }
        }

        @Test(arguments: SecuredKind.withTokens)
        func watchesLeasesAndLocksOutliveTheirTokens(kind: SecuredKind, usesJWT: Bool) async throws {
            try await SecuredStore.with(kind) { store in
                try store.write(String(repeating: "k", count: 32), to: "jwt.key")
                let flags = usesJWT ? ["--auth-token", "jwt,sign-method=HS256,priv-key=\(store.path("jwt.key"))"] : []
                try await store.start(flags)
                let root = try await store.addUsers()
                let client = try store.client(ann)
                let holder = try await client.keepLease(timeToLive: .seconds(60))
                var lock = try await client.lock("a/lock", under: holder)
                var first = client.watch(.prefix("a/k")).makeAsyncIterator()
                _ = try await first.next()
                let events: [() async throws -> Void] = [
                    { try await root.enableAuthentication() },
                    // This voids a simple token, and outdates a JWT.
                    { try await root.changePassword(of: "ann", to: "ann's") },
                    {
                        try await root.changePassword(of: "ann", to: "ann's")
                        try await store.start(flags)
                    },
                    { try await root.disableAuthentication() },
                ]
                for (index, event) in events.enumerated() {
                    try await event()
                    // A watch is the first to meet the old token, on the stream that it opened.
                    var added = client.watch(.prefix("a/k")).makeAsyncIterator()
                    _ = try await added.next()
                    try await root.put("a/k\(index)", "")
                    #expect(try await first.nextKey() == "a/k\(index)")
                    #expect(try await added.nextKey() == "a/k\(index)")
                    #expect(try await client.renewLease(holder.lease) != nil)
                }
                try await root.enableAuthentication()
                let waiter = try await client.keepLease(timeToLive: .seconds(60))
                let waiting = Task { try await client.lock("a/lock", under: waiter) }
                try await eventually("the second waits") { try await root.get(.prefix("a/lock/")).count == 2 }
                try await root.changePassword(of: "ann", to: "ann's")
                try await lock.unlock()
                lock = try await waiting.value
                #expect(try await client.commit(.if(lock.condition).then(.put("a/done", ""))).succeeded)

                var denied = client.watch("b").makeAsyncIterator()
                #expect(try await refusal { try await denied.next() }.reason == .permissionDenied)
                try await root.put("a/k9", "")
                #expect(try await first.nextKey() == "a/k9")
            }
        }

        /// etcd never judges a running watch again.
        @Test func aWatchWhoseRightIsRevokedEndsWithAnError() async throws {
            try await SecuredStore.with(.gulpd) { store in
                try await store.start()
                let root = try await store.addUsers()
                try await root.enableAuthentication()
                var watch = try store.client(ann).watch(.prefix("a/")).makeAsyncIterator()
                _ = try await watch.next()
                _ = try await root.users()
                let before = try await store.loginCount()
                try await root.revokePermission(on: .prefix("a/"), from: "ann")
                #expect(try await refusal { try await watch.nextKey() }.reason == .permissionDenied)
                #expect(try await store.loginCount() == before)
            }
        }

        @Test(arguments: SecuredKind.current) func usersAndRolesAreManaged(kind: SecuredKind) async throws {
            try await SecuredStore.with(kind) { store in
                try await store.start()
                let root = try await store.addUsers()
                #expect(try await !root.authenticationStatus().isEnabled)
                try await root.enableAuthentication()
                #expect(try await root.authenticationStatus().isEnabled)
                try await root.addUser("bot", password: nil)
                try await root.grantPermission(KeyPermission(.read, .from("z")), to: "ann")
                try await root.grantPermission(KeyPermission(.write, .key("k")), to: "ann")
                #expect(try await root.users() == ["ann", "bot", "root"])
                #expect(try await root.roles(of: "ann") == ["ann"])
                #expect(
                    try await root.permissions(of: "ann") == [
                        KeyPermission(.readWrite, .prefix("a/")), KeyPermission(.write, "k"),
                        KeyPermission(.read, .from("z")),
                    ])
                #expect(try await refusal { try await root.addUser("bot", password: "") }.loginReason == .userExists)
                #expect(try await refusal { try await root.addUser("", password: "") }.loginReason == .userNameEmpty)
                let login = try await refusal { try await root.token(forUser: "bot", password: "x") }
                #expect(login.loginReason == .userHasNoPassword)
                try await root.revokeRole("ann", from: "ann")
                #expect(try await root.roles(of: "ann").isEmpty)
                try await root.deleteRole("ann")
                try await root.deleteUser("bot")
                #expect(try await root.roles() == ["root"])
                #expect(try await root.users() == ["ann", "root"])
            }
        }
    }
}
