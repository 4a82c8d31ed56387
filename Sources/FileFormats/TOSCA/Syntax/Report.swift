import TOSCAModel
import TextParsing

/// Collects the errors and warnings of one reading, and keeps its work within ``Limits``.
final class Report {
    private var found: (errors: Set<Finding>, warnings: Set<Finding>) = ([], [])
    private var steps = 0
    private var comparedNames = 0
    private var isMuted = false

    var errors: [Finding] { Self.sorted(found.errors, "errors") }
    var warnings: [Finding] { Self.sorted(found.warnings, "warnings") }
    var hasErrors: Bool { !found.errors.isEmpty }
    var isExhausted: Bool { steps > Limits.steps }

    func error(_ element: Element, _ text: @autoclosure () -> String, see related: [Element?] = []) {
        add(isError: true, element, text(), see: related)
    }

    func warn(_ element: Element, _ text: @autoclosure () -> String, see related: [Element?] = []) {
        add(isError: false, element, text(), see: related)
    }

    func add(isError: Bool, _ element: Element, _ text: @autoclosure () -> String, see related: [Element?] = []) {
        guard accepts(isError: isError) else { return }
        // Nobody can open the file of the normative types, so it is named only if there is no other place.
        var places: [Element.Place] = []
        for case let place? in ([element] + related).map({ $0?.place }) where place.file != NormativeTypes.file {
            if !places.contains(where: { $0.line == place.line && $0.file == place.file }) { places.append(place) }
        }
        guard isError || !places.isEmpty else { return }
        let finding = Finding(
            at: (places.first ?? element.place).position, text(), related: places.dropFirst().map(\.position))
        if isError { found.errors.insert(finding) } else { found.warnings.insert(finding) }
    }

    func add(_ error: Finding) {
        if accepts(isError: true) { found.errors.insert(error) }
    }

    /// Runs a trial whose errors do not count.
    func muted<Value>(_ body: () -> Value) -> Value {
        let before = isMuted
        isMuted = true
        defer { isMuted = before }
        return body()
    }

    /// Accounts for work that the size of the files does not bound. If it returns false, the work must be left undone.
    func spend(_ count: Int, at element: Element) -> Bool {
        guard !isExhausted else { return false }
        steps += count
        guard isExhausted else { return true }
        let text = "the template takes over 5 million steps with its types, copies and functions written out; split it"
        found.errors.insert(Finding(at: element.position, text))
        return false
    }

    /// `there is no NOUN "NAME"; did you mean …?`
    func unknown(_ noun: String, _ name: String, of owner: String? = nil, among known: some Collection<String>)
        -> String
    {
        let start = "\(owner.map { "\($0.abridged) has" } ?? "there is") no \(noun) \"\(name.abridged)\""
        if let near = nearest(to: name, among: known) { return "\(start); did you mean \(near)?" }
        if known.isEmpty { return "\(start), nor any other" }
        if known.count > 20 { return "\(start); check the name, or define it" }
        return "\(start); the choices are \(Set(known).sorted().map(\.abridged).joined(separator: ", "))"
    }

    func nearest(to name: String, among known: some Collection<String>) -> String? {
        // Many wrong names among many right ones would cost the product of both numbers.
        if known.count > 20 {
            guard comparedNames < 100_000 else { return nil }
            comparedNames += known.count
        }
        // The first of equally near names wins, and one of similar length is likelier than a mere beginning.
        let ranked = known.map { (abs($0.utf8.count - name.utf8.count), $0) }
            .filter { $0 <= 3 || name.hasPrefix($1) || $1.hasPrefix(name) }
        return Spelling.nearest(to: name, among: ranked.sorted(by: <).map(\.1))
    }

    private func accepts(isError: Bool) -> Bool {
        !isMuted && !isExhausted && (isError ? found.errors.count : found.warnings.count) < Limits.findings
    }

    private static func sorted(_ findings: Set<Finding>, _ noun: String) -> [Finding] {
        let sorted = findings.map { (($0.position.file, $0.position.line, $0.position.column, $0.description), $0) }
            .sorted { $0.0 < $1.0 }.map(\.1)
        guard sorted.count >= Limits.findings, let last = sorted.last else { return sorted }
        return sorted + [
            Finding(at: SourcePosition(file: last.position.file), "only \(Limits.findings) \(noun) are shown")
        ]
    }
}
