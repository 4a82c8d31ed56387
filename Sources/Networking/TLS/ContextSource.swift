import Logging
import NIOConcurrencyHelpers

/// Gives each handshake a context that has the current contents of the files.
///
/// The key pair, the authorities and the revocations change independently, so a broken key pair cannot hold back a
/// revocation.
final class ContextSource: Sendable {
    private struct State {
        var keyPairFiles: WatchedFiles
        var authorityFiles: WatchedFiles
        var revocationFiles: WatchedFiles
        var keyPair: LoadedKeyPair?
        var authorities: Certificates?
        var revocations = Result<Revocations, TLSError>.success(Revocations())
        /// The context built from the key pair, the authorities and the revocations; nil until it is built.
        var context: TLSContext?
    }

    private let rules: TLSRules
    private let logger: Logger?
    private let state: NIOLockedValueBox<State>
    /// Apart from `state`, whose lock is held while files are read.
    private let expiryBox: NIOLockedValueBox<Int64?>

    /// When the key pair that was read last expires, in seconds since 1970. It does not block.
    var expiry: Int64? { expiryBox.withLockedValue { $0 } }

    var authoritiesFile: String? { rules.authoritiesFile }

    /// - Throws: if any of the files cannot be used.
    init(_ rules: TLSRules, logger: Logger?) throws(TLSError) {
        self.rules = rules
        self.logger = logger
        var state = State(
            keyPairFiles: WatchedFiles(
                rules.keyPair.map { [($0.certificateFile, "certificate"), ($0.keyFile, "key")] } ?? []),
            authorityFiles: WatchedFiles(rules.authoritiesFile.map { [($0, "authorities")] } ?? []),
            revocationFiles: WatchedFiles(rules.revocationsFile.map { [($0, "revocation list")] } ?? []))
        if let text = rules.authoritiesPEM {
            state.authorities = Certificates(pem: Array(text.utf8))
            guard state.authorities != nil else { throw .unusable("cannot read the authorities") }
        }
        for change in Self.reload(&state, rules) {
            if let error = change.error { throw error }
        }
        _ = try Self.context(of: &state, rules).get()
        self.state = NIOLockedValueBox(state)
        expiryBox = NIOLockedValueBox(state.keyPair?.expiry)
    }

    /// Reads the files, so it may block.
    func current() throws(TLSError) -> TLSContext {
        let (changes, context) = state.withLockedValue { state in
            let changes = Self.reload(&state, rules)
            if !changes.isEmpty { expiryBox.withLockedValue { $0 = state.keyPair?.expiry } }
            return (changes, Self.context(of: &state, rules))
        }
        for change in changes {
            guard let error = change.error else {
                logger?.info("reloaded a TLS file", metadata: ["file": "\(change.file)"])
                continue
            }
            let outcome =
                error.reason == .unreadableRevocations ? "refusing new connections" : "keeping the last good one"
            logger?.warning(
                "cannot reload a TLS file; \(outcome)", metadata: ["file": "\(change.file)", "error": "\(error)"])
        }
        return try context.get()
    }

    private static func context(of state: inout State, _ rules: TLSRules) -> Result<TLSContext, TLSError> {
        Result { () throws(TLSError) in
            if let context = state.context { return context }
            let context = try TLSContext(
                rules, keyPair: state.keyPair, authorities: state.authorities, revocations: state.revocations.get())
            state.context = context
            return context
        }
    }

    /// Takes in the files that have changed, and returns them.
    private static func reload(_ state: inout State, _ rules: TLSRules) -> [(file: String, error: TLSError?)] {
        var changes: [(file: String, error: TLSError?)] = []
        func attempt(_ file: String, _ load: () throws(TLSError) -> Void) {
            do {
                try load()
                changes.append((file, nil))
            } catch {
                changes.append((file, error))
            }
        }
        if let files = rules.keyPair, let contents = state.keyPairFiles.readIfChanged() {
            attempt(files.certificateFile) { () throws(TLSError) in
                let texts = try contents.get()
                state.keyPair = try LoadedKeyPair(certificate: texts[0], key: texts[1], from: files)
            }
        }
        if let file = rules.authoritiesFile, let contents = state.authorityFiles.readIfChanged() {
            attempt(file) { () throws(TLSError) in
                guard let authorities = Certificates(pem: try contents.get()[0]) else {
                    throw .unusable("cannot read the authorities in \(file)")
                }
                state.authorities = authorities
            }
        }
        if let file = rules.revocationsFile, let contents = state.revocationFiles.readIfChanged() {
            // The last good list may lack the very certificate that was just revoked, so it is not kept.
            let damage = TLSError(.unreadableRevocations, "\(file) is no whole revocation list in PEM or DER")
            state.revocations = contents.mapError { TLSError(.unreadableRevocations, $0.description) }
                .flatMap { Revocations($0[0]).map { .success($0) } ?? .failure(damage) }
            attempt(file) { () throws(TLSError) in _ = try state.revocations.get() }
        }
        if !changes.isEmpty { state.context = nil }
        return changes
    }
}
