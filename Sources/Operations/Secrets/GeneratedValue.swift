import LaunchModel
import SecretRedaction

/// The origin of the value for a generated input that a launch or an update does not give.
enum GeneratedValue: Equatable {
    /// The stored secret of the input's name.
    case stored(String)
    /// The value of an earlier revision, which the data on the volumes may know.
    case kept(String)
    case new

    /// Chooses it. A value in use changes only if a person has reset the input, or has set the secret since.
    ///
    /// - Parameters:
    ///   - revisions: the newest first; none for a launch.
    ///   - replaced: the values that the assembly's secrets had before.
    init(of name: String, secret: SecretRecord?, revisions: [AssemblySpecification], replaced: [String], isReset: Bool)
    {
        let own = secret?.isFromInput == true ? nil : secret
        let withValue = revisions.drop { ($0.inputs[name] ?? "").isEmpty }
        guard !isReset, let last = withValue.first?.inputs[name] else {
            let record = isReset ? own : secret
            self = record.map { GeneratedValue.stored($0.value) } ?? .new
            return
        }
        guard let own else {
            self = .kept(last)
            return
        }
        let since = withValue.prefix { $0.inputs[name] == last }.last?.revision?.time
        // Release 0.4 also drew secrets unasked, so the time of one of its records proves no person's wish.
        let isSetSince = own.isFromInput == false && since.map { $0 < own.time } == true
        let isNewer = replaced.contains(last) || isSetSince
        self = isNewer || own.value == last ? .stored(own.value) : .kept(last)
    }
}
