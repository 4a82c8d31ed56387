import AssemblySources
import LaunchModel
import Operations

/// The gateway is of release 0.5, and would read a compose project without `COMPOSE_FILE` and `${PWD}`.
struct GatewayLacksReading: Error, CustomStringConvertible {
    static let cause = "this gateway is too old for COMPOSE_FILE and for ${PWD} in a path"

    var description: String { "\(Self.cause); name the files by -f and write . for ${PWD}, or upgrade the cluster" }
}

/// A compose project that the cluster has refused as it is, but accepts together with a ``FormerReading`` of its files.
struct AcceptedOffer {
    let source: SourceFile
    /// Only for a gateway that cannot give the reason itself.
    let warnings: [String]

    /// Returns nil if no offer is accepted, or if the refusal is not about the file. It sends no bundles.
    ///
    /// - Parameters:
    ///   - refusal: nil if the cluster has given neither a plan nor an error.
    ///   - plan: asks the cluster what an offer would change.
    static func find(of refused: SourceFile, after refusal: (any Error)?, plan: (SourceFile) async throws -> Plan?)
        async -> AcceptedOffer?
    {
        let isKnownAsOld: Bool = refusal is GatewayLacksReading
        if let refusal, !isKnownAsOld, CommandFailure(known: refusal)?.status != .usage { return nil }
        for offer in refused.offers {
            do {
                guard try await plan(offer) != nil else { continue }
                return AcceptedOffer(source: offer, warnings: [])
            } catch is GatewayLacksReading {
                // A gateway of release 0.5 applies the former reading unchecked, and a newer gateway may have deployed the
                // present one. So accept the offer only if its plan changes no data or ports.
                let alone: SourceFile = offer.withoutPresentReading
                guard let planned = try? await plan(alone), !planned.changesDataOrPorts else { continue }
                var notes: [String] = ["\(GatewayLacksReading.cause), so they have no effect; upgrade the cluster"]
                if let refusal, !isKnownAsOld { notes.append("the listed files are refused too: \(refusal)") }
                return AcceptedOffer(source: alone, warnings: notes)
            } catch { continue }
        }
        return nil
    }
}

extension Plan {
    /// Whether it adds or removes a component, or changes the volumes, mounts or ports of one.
    fileprivate var changesDataOrPorts: Bool {
        guard revision != nil else { return false }
        return changes.contains { change in
            let path: [Substring] = change.field.split(separator: ".")
            guard path.first == "components" else { return false }
            guard path.count > 2 else { return true }
            return ["volumes", "mounts", "ports"].contains(path[2]) && !path.contains("from-folder")
        }
    }
}

extension Session {
    /// Returns the project without its `COMPOSE_FILE` if that variable would rename it, and an assembly runs only under the
    /// name that it has without the variable. Otherwise it returns `source`.
    func keepingName(of source: SourceFile) async throws -> SourceFile {
        guard let (former, name, listedName) = source.withoutRenamingList(),
            (try? await cluster.specification(of: name)) != nil
        else { return source }
        guard await lacksAssembly(listedName) else {
            // Many projects have a subfolder such as `docker`, so that assembly may be another project's.
            guard source.hasListedFolder else { return source }
            throw CommandFailure(
                .usage,
                "COMPOSE_FILE names the project \(listedName), and without it the name is \(name). Both run; give --name"
            )
        }
        warn([
            "COMPOSE_FILE has no effect, because its files name the project \(listedName), which runs as \(name); "
                + "give --name \(name) to update that by them, or --name \(listedName) to launch another"
        ])
        return former
    }
}
