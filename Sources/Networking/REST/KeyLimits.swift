import LaunchRecords

/// The part of its person's rights to which a key is limited.
public struct KeyLimits: Codable, Hashable, Sendable {
    /// Something that a limited key may do to an assembly. All but ``preview`` include ``read``, which a change
    /// needs to wait for its end.
    public enum Verb: String, Codable, Sendable, CaseIterable {
        case read, logs, launch, update, scale, restart, rollback, start, stop, destroy, exec, secrets, backup
        /// Reads the platform's metrics, if the key is an admin's.
        case metrics
        /// Deploys, lists and removes previews. It shows nothing of production, because a bundle's digest is enough to
        /// mount its files.
        case preview
    }

    /// The organisations that a gateway has found for a key of release 0.4, which named none.
    package struct Inference: Codable, Hashable, Sendable {
        /// By the assembly's name.
        package var organisations: [String: String]
        /// Milliseconds since 1970.
        package var time: Int64

        package init(organisations: [String: String], time: Int64) {
            self.organisations = organisations
            self.time = time
        }
    }

    /// Each is `ORGANISATION/NAME`, or a bare name in a key of release 0.4; nil for all assemblies of the person.
    ///
    /// A gateway of 0.4 cannot check an organisation. It finds no assembly by the first form, and so allows nothing.
    public var assemblies: [String]?
    /// nil for all verbs.
    public var verbs: [Verb]?
    /// Completes the bare names. They stay as they are, so that a gateway of 0.4 still serves the key during an upgrade.
    package var inference: Inference?

    public init(assemblies: [String]?, verbs: [Verb]?) {
        self.assemblies = assemblies
        self.verbs = verbs
    }

    /// Whether the key has no verb that includes ``Verb/read``.
    package var onlyPreviews: Bool { verbs.map { Set($0) == [Verb.preview] } ?? false }

    /// Splits an entry of ``assemblies``.
    package static func parts(of entry: String) -> (organisation: String?, name: String) {
        guard let slash = entry.firstIndex(of: "/") else { return (nil, entry) }
        return (String(entry[..<slash]), String(entry[slash...].dropFirst()))
    }

    /// The assemblies without their organisations.
    package var names: [String]? { assemblies?.map { Self.parts(of: $0).name } }

    /// The organisation of each assembly. The key cannot use a name that is missing here.
    package var organisations: [String: String] {
        var found: [String: String] = [:]
        for entry in assemblies ?? [] {
            let (organisation, name) = Self.parts(of: entry)
            found[name] = organisation ?? inference?.organisations[name]
        }
        return found
    }

    /// The names whose organisation is not known yet.
    package var bareNames: [String] {
        let known = organisations
        return (names ?? []).filter { known[$0] == nil }
    }

    /// Lists the assemblies for people, as in `shop (acme), wiki (default)`.
    package static func describe(_ names: [String], in organisations: [String: String]) -> String {
        names.map { name in organisations[name].map { "\(name) (\($0))" } ?? name }.joined(separator: ", ")
    }
}

/// A key for assemblies has no role anywhere until a call names one of them. It then has its person's role in that
/// assembly's organisation only. So a route that forgets ``about(_:)`` refuses such a key.
extension Caller {
    /// Whether the caller's key, if it is limited, is for this assembly of this organisation.
    package func keyCovers(_ assembly: String?, in organisation: String?) -> Bool {
        guard let limits, limits.assemblies != nil else { return true }
        guard let assembly, let organisation else { return false }
        return limits.organisations[assembly] == organisation
    }

    /// Returns the caller of a call about one assembly. Throws a 403 if the key is for others.
    package func about(_ name: String) throws -> Caller {
        guard let limits, limits.assemblies != nil else { return self }
        guard limits.organisations[name] != nil else { throw beyondKey }
        var caller = self
        caller.assembly = name
        return caller
    }

    /// Returns the caller of a call whose path names an assembly.
    ///
    /// A key covers the trial copies of its assemblies, and only the route can find a copy's original. So for a name of
    /// that form the key passes here, and has no role until the route calls ``about(_:)``.
    func about(pathName name: String) throws -> Caller {
        let mayBeCopy = TrialID(ofAssembly: name) != nil && limits?.organisations[name] == nil
        if mayBeCopy { return self }
        return try about(name)
    }

    /// The organisation that the key names for the call's assembly; nil if the key names no assemblies.
    package var keyOrganisation: String? { assembly.flatMap { limits?.organisations[$0] } }

    /// The refusal of an assembly that the key does not cover.
    package var beyondKey: Problem {
        let covered = KeyLimits.describe(limits?.names ?? [], in: limits?.organisations ?? [:])
        return .forbidden(
            "this key is limited to \(covered); make one for this assembly and its organisation with megam keys add")
    }

    /// Throws a 403 unless the caller has no limits, or one of a route's verbs. A route without any is closed to such keys.
    func require(oneOf needed: [KeyLimits.Verb]) throws {
        guard let limits else { return }
        guard let first = needed.first else {
            throw Problem.forbidden("a limited key cannot do this; log in as a person")
        }
        guard let verbs = limits.verbs, !needed.contains(where: verbs.contains) else { return }
        if first == .read, !limits.onlyPreviews { return }
        throw Problem.forbidden("this key lacks the verb \(first.rawValue); make one that has it with megam keys add")
    }
}
