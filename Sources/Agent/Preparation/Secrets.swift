import Dispatch
import EtcdClient
import Glibc
import LaunchModel
import LocalNode
import SecretRedaction
import Trust
import Waiting

/// A secret exists, and this node has no key for it. A worker gets the key only with the assignment.
struct SealedSecret: Error, CustomStringConvertible {
    let reason: AgentError
    var description: String { "\(reason)" }
}

extension ComponentSpecification {
    /// Returns the secrets to read. For a trial copy it leaves out `TrialContract.latch`, the unreadable secret that keeps
    /// an agent without isolation from starting it. So the caller must have passed `TrialIsolation.check`.
    func secretsToRead(for instance: InstanceID) -> [SecretReference] {
        let all: [SecretReference] = secrets ?? []
        guard instance.trial != nil else { return all }
        return all.filter { $0 != TrialContract.latch(of: instance.assembly) }
    }
}

extension SecretReference {
    /// The kernel refuses a variable of twice this size.
    private static let mostBytes = 64 << 10

    /// Reads the value, with the agent's own rights. No error quotes it.
    func read(for assembly: String, _ client: EtcdClient) async throws -> String {
        let bytes =
            source == .key
            ? try await readKey(for: assembly, client) : try await DispatchQueue.global().result(of: readFile)
        guard bytes.count <= Self.mostBytes else { throw complaint("has more than 64 KiB; shorten it") }
        guard !bytes.contains(0), var text = String(validating: bytes, as: UTF8.self) else {
            throw complaint("is not UTF-8 text without NUL; encode it, for example by base64")
        }
        // Editors and `echo` add a line end that is no part of a password.
        if text.last == "\n" || text.last == "\r\n" { text.removeLast() }
        return text
    }

    private func readKey(for assembly: String, _ client: EtcdClient) async throws -> [UInt8] {
        let foreign = complaint("is not this assembly's; set the secret for \(assembly) by \"megam secrets set\"")
        guard SecretIndex.assembly(ofKey: location) == nil else { throw foreign }
        let id = SecretID(valueKey: location)
        let keys = [location] + (id.map { [$0.recordKey, Keys.organisation(assembly)] } ?? [])
        let found: TransactionResult
        do { found = try await client.commit(Transaction().then(keys.map { .get(.key($0)) })) } catch {
            let role = "secrets:\(assembly)"
            let isForeignKey = !location.hasPrefix(Keys.application(assembly)) && client.sealer?.isActive == true
            let hint =
                isForeignKey && (error as? EtcdError)?.reason == .permissionDenied
                ? "; allow it by \"gulpctl role add \(role)\" and \"gulpctl role grant-permission \(role) read \(location)\""
                : ""
            throw complaint("cannot be read from the store: \(error)\(hint)")
        }
        guard let value = found.get(0)?.first?.value else {
            let command = id.map { "megam secrets set \($0.assembly) \($0.name)" } ?? "gulpctl put \(location)"
            throw complaint("is not in the store; write it with \"\(command)\"")
        }
        guard found.get(0)?.first?.isSealed != true else {
            throw SealedSecret(
                reason: complaint("is sealed, and does not open on this node; set it again by \"megam secrets set\""))
        }
        // A key without a record was written by hand, and any assembly may read it.
        guard let id, let record = found.get(1)?.first else { return value }
        let ownership = found.get(2)?.first?.value ?? Ownership(organisation: Ownership.standard).json
        guard id.assembly == assembly, let owner = try? SecretRecord(json: record.value).organisation,
            owner == (try? Ownership(json: ownership).organisation)
        else { throw foreign }
        return value
    }

    private func readFile() throws -> [UInt8] {
        let file = open(location, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
        guard file >= 0 else {
            let cause = String(cString: strerror(errno))
            throw complaint("cannot be opened: \(cause); put it on this node, readable by gulpd's user")
        }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            let bytes = readAll(file, limitBytes: Self.mostBytes + 1)
        else { throw complaint("is not a regular file that can be read; name one") }
        return bytes
    }

    private func complaint(_ text: String) -> AgentError {
        AgentError("secret \(variable): the \(source.rawValue) \(location) \(text)")
    }
}
