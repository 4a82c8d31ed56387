import EtcdClient
import LaunchModel
import SecretRedaction

extension LaunchStore {
    /// Corrects the routes' passwords in an assembly's stored revisions, the current one first. It makes no new revision.
    ///
    /// - Parameters:
    ///   - checked: the revisions up to this number need no repair.
    ///   - repair: returns a revision as it should be. It gets the revision's kept file, or else the next newer one.
    /// - Returns: false if a revision was changed meanwhile, so that the call must be repeated.
    package func repairRoutePasswords(
        of name: String, after checked: Int,
        by repair: @Sendable (_ revision: AssemblySpecification, _ file: [UInt8]?) async throws -> AssemblySpecification
    ) async throws -> Bool {
        let read = try await inventory([.key(Keys.specification(name)), .prefix(Keys.revisions(name))])
        guard let current = read.specifications[name] else { return true }
        let revisions = read.revisions[name] ?? [:]
        let history = History(current: current, earlier: revisions)
        let files = try await sourceNumbers(of: name)
        var places = [(Keys.specification(name), current)]
        for (number, stored) in revisions.sorted(by: { $0.key > $1.key }) where number > checked {
            places.append((Keys.revision(name, number), stored))
        }
        let time = Timestamp.now
        // Most revisions share their logins, and reading a file takes time.
        var sound: Set<RoutePassword> = []
        for (key, stored) in places where stored.value.mayHaveGeneratedPassword {
            let logins = stored.value.routes.compactMap(\.password)
            if sound.isSuperset(of: logins) { continue }
            let number = stored.value.revisionNumber
            var file: [UInt8]?
            if let kept = history.sourceNumber(of: number, among: files) ?? files.filter({ $0 > number }).min() {
                file = try await client.get(.key(Keys.source(name, kept))).first?.value
            }
            var repaired = try await repair(stored.value, file)
            if file != nil { sound.formUnion(repaired.routes.compactMap(\.password)) }
            let changed = zip(stored.value.routes, repaired.routes).filter { $0.0 != $0.1 }.map { $0.0.address }
            if changed.isEmpty { continue }
            repaired.revision?.passwordRepair = PasswordRepair(time: time, routes: changed)
            let write = Transaction.if(.modRevision(.key(key), .equal, stored.modRevision))
                .then(.put(key, repaired.json(keepingUnknownFieldsOf: stored.bytes)))
            guard try await client.change(write).succeeded else { return false }
        }
        return true
    }
}

extension AssemblySpecification {
    /// Whether it has both a route with a password and an input that may be generated.
    package var mayHaveGeneratedPassword: Bool {
        routes.contains { $0.password != nil } && !declaredSecretInputs.isEmpty
    }
}
