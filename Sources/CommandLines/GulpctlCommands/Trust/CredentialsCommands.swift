import AtomicFiles
import Certificates
import EtcdClient
import Foundation
import TextParsing
import Trust

/// `credentials`: the certificates of people, and of programs outside a secure cluster.
enum CredentialsCommands {
    static let command = Command.group(
        "credentials", "Give out and revoke certificates for users", [new, list, revoke])

    private static let new = Command(
        name: "credentials new", summary: "Write a user's certificate, and print its variables", arguments: "NAME",
        details: """
            Writes ca.crt, client.crt and client.key into a new folder, and prints the ETCDCTL_ lines that name them.
            NAME is a user of the store. It is added without a password if it does not exist. Its roles give its rights.
            """,
        flags: [
            .string("role", "", "grant the user this role; root makes it an administrator"),
            .string("valid-for", "90d", "how long the certificate lasts"),
            CommandFlag.string("dir", "", "the folder for the files (default: NAME.credentials)").path,
        ]
    ) { invocation in
        guard invocation.flags.arguments.count == 1, !invocation.argument(0).isEmpty else {
            throw CommandFailure("credentials new needs one user's name", .badArguments)
        }
        let name = invocation.argument(0)
        let lifetime = TimeText.age(invocation.flags.string("valid-for")).map { Double($0) / 1000 }
        guard let lifetime, (1...Lifetimes.longestOfPerson).contains(lifetime) else {
            throw CommandFailure("--valid-for: give a time such as 12h or 90d, of at most 3650d", .badArguments)
        }
        let given = invocation.flags.string("dir")
        let folder = URL(filePath: given.isEmpty ? name.replacing("/", with: "_") + ".credentials" : given).absoluteURL
            .path
        try await invocation.withClient { client in
            guard try await client.trustState() != nil else { throw TrustRefusal.notSecure }
            // The folder comes first, so that no certificate is issued that nobody has.
            try makeFolder(folder)
            do {
                try await issue(to: name, lifetime: lifetime, in: folder, client, invocation)
            } catch {
                rmdir(folder)
                throw error
            }
        }
    }

    private static func issue(
        to name: String, lifetime: TimeInterval, in folder: String, _ client: EtcdClient, _ invocation: Invocation
    ) async throws {
        let role = invocation.flags.string("role")
        if !role.isEmpty, role != "root", try await !client.roles().contains(role) {
            throw CommandFailure("--role: there is no role \(role); `gulpctl role add \(role)` makes it", .error)
        }
        do { try await client.addUser(name, password: nil) } catch let error as EtcdError
            where error.loginReason == .userExists
        {
            // The user keeps its password and its roles.
        }
        if !role.isEmpty { try await client.grantRole(role, to: name) }
        let key = try PrivateKey()
        let issued = try await client.ask(
            PersonCertificateCall(name: name, key: key.publicKey, lifetimeSeconds: lifetime))
        let files = [
            ("CACERT", "ca.crt", issued.trusted.pem), ("CERT", "client.crt", issued.certificate.pem),
            ("KEY", "client.key", key.pem),
        ]
        for (_, file, text) in files {
            try AtomicFile.replace("\(folder)/\(file)", with: Array(text.utf8), isDurable: true)
        }
        let endpoints = try await client.members().filter { !$0.isLearner }.flatMap(\.clientURLs).filter {
            $0.hasPrefix("https://")
        }
        let variables =
            [("ETCDCTL_ENDPOINTS", endpoints.joined(separator: ","))]
            + files.map { ("ETCDCTL_\($0.0)", "\(folder)/\($0.1)") }
        try invocation.report(
            json: TrustJSON.bytes(of: Dictionary(uniqueKeysWithValues: variables)),
            lines: variables.map { "export \($0)='\($1.replacing("'", with: #"'\''"#))'" })
        if try await client.roles(of: name).isEmpty {
            invocation.remark("WARNING: \(name) has no role, and so no rights; see `gulpctl user grant-role`")
        }
    }

    /// An existing folder may hold another key, or be open to other users.
    private static func makeFolder(_ path: String) throws {
        guard mkdir(path, 0o700) != 0 else { return }
        let reason = String(cString: strerror(errno))
        throw CommandFailure("cannot make the folder \(path): \(reason); name a new one by --dir", .error)
    }

    private static let list = Command(
        name: "credentials list", summary: "List the users' certificates that are not revoked", arguments: "", flags: []
    ) { invocation in
        try await invocation.withClient { client in
            guard try await client.trustState() != nil else { throw TrustRefusal.notSecure }
            let people = try await client.trustRecords(PersonRecord.self, in: .prefix(TrustKeys.people))
                .sorted { ($0.name, $0.expires) < ($1.name, $1.expires) }
            let lines = people.map {
                "\($0.id), \($0.name), \($0.expires > Date() ? "valid until" : "expired") \($0.expires.ISO8601Format())"
            }
            try invocation.report(json: TrustJSON.bytes(of: people), lines: lines)
        }
    }

    private static let revoke = Command(
        name: "credentials revoke", summary: "Revoke one certificate, or all of a user", arguments: "NAME|ID",
        details: "Open connections end within seconds. The user stays, with its roles and any password.", flags: []
    ) { invocation in
        guard invocation.flags.arguments.count == 1 else {
            throw CommandFailure("credentials revoke needs one user's name or one certificate's id", .badArguments)
        }
        try await invocation.withClient { client in
            let revoked = try await client.ask(RevokeCall.person(nameOrID: invocation.argument(0)))
            guard !revoked.isEmpty else {
                throw CommandFailure(
                    "no certificate has that name or id; `gulpctl credentials list` shows them", .error)
            }
            try invocation.report(
                json: TrustJSON.bytes(of: revoked), lines: revoked.map { "Revoked \($0.id) of \($0.name)" })
        }
    }
}
