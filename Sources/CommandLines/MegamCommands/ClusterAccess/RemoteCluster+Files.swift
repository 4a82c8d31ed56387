import APIRequests
import AgentClient
import AssemblyFile
import AssemblySources
import Bundles
import GatewayClient
import LaunchModel
import Operations

/// A file is read twice: here, to find its errors and the files that it needs, and by the gateway, which alone knows
/// the secret inputs of earlier revisions (docs/contributing/decisions/gateway.md).
extension RemoteCluster {
    func launch(_ file: GivenFile, organisation: String?, warn: Warn) async throws -> Launched {
        do { return try await launchExactly(file, organisation: organisation, warn: warn) } catch {
            let (offer, warnings) = try await self.offer(of: file, organisation: organisation, after: error)
            warnings.forEach(warn)
            return try await launchExactly(offer, organisation: organisation, warn: warn)
        }
    }

    func plan(_ file: GivenFile, organisation: String?) async throws -> Plan {
        do { return try await planExactly(file, organisation: organisation) } catch {
            let (offer, warnings) = try await self.offer(of: file, organisation: organisation, after: error)
            var plan = try await planExactly(offer, organisation: organisation)
            plan.warnings = warnings + plan.warnings
            return plan
        }
    }

    func update(_ file: GivenFile, warn: Warn) async throws -> Revised {
        do { return try await updateExactly(file, warn: warn) } catch {
            let (offer, warnings) = try await self.offer(of: file, organisation: nil, after: error)
            var revised = try await updateExactly(offer, warn: warn)
            revised.warnings = warnings + revised.warnings
            return revised
        }
    }

    /// Returns the file of an ``AcceptedOffer``, or throws the refusal again.
    private func offer(of file: GivenFile, organisation: String?, after refusal: any Error) async throws -> (
        file: GivenFile, warnings: [String]
    ) {
        var offered = file
        let accepted: AcceptedOffer? = await AcceptedOffer.find(of: file.source, after: refusal) { source in
            offered.source = source
            return try await planExactly(offered, organisation: organisation)
        }
        guard let accepted else { throw refusal }
        offered.source = accepted.source
        return (offered, accepted.warnings)
    }

    private func launchExactly(_ file: GivenFile, organisation: String?, warn: Warn) async throws -> Launched {
        let read = try await excerpt(of: file, inputs: file.inputs, lacksInputs: false, organisation: organisation)
        read.warnings.forEach(warn)
        try await send(read.bundles, warn)
        var body = Upload(inputs: file.inputs, name: read.name, organisation: organisation)
        body.ownMachines = file.hasOwnMachines ? true : nil
        var launched: Launched = try await sending(read.excerpt) { excerpt in
            body.excerpt = excerpt
            return try await waitingForBuilds(file.progress) { [body] in
                try await gateway.send(.post, ["assemblies"], body: body)
            }
        }
        launched.warnings.removeAll(where: read.warnings.contains)
        return launched
    }

    private func planExactly(_ file: GivenFile, organisation: String?) async throws -> Plan {
        var body = try await readNext(file, organisation: organisation).body
        body.upload.organisation = organisation
        body.upload.ownMachines = file.hasOwnMachines ? true : nil
        return try await sending(body.upload.excerpt) { excerpt in
            body.upload.excerpt = excerpt
            return try await gateway.send(.post, ["plan"], body: body, mayRepeat: true)
        }
    }

    private func updateExactly(_ file: GivenFile, warn: Warn) async throws -> Revised {
        let (read, body) = try await readNext(file)
        try await send(read.bundles, warn)
        return try await sending(read.excerpt) { excerpt in
            var sent = body
            sent.upload.excerpt = excerpt
            return try await waitingForBuilds(file.progress) { [sent] in
                try await gateway.send(.put, ["assemblies", read.name], body: sent)
            }
        }
    }

    private func readNext(_ file: GivenFile, organisation: String? = nil) async throws -> (
        read: Excerpt.Reading, body: NextFile
    ) {
        let outline = try file.source.outline()
        var earlier: AssemblySpecification?
        if let name = file.name ?? outline.name {
            do { earlier = try await specification(of: name) } catch let error where error.isNotFound {}
        }
        // The file need not declare a setting, whose value the gateway replaces or removes.
        let settings = Set((earlier?.settings?.variables ?? []).map(\.inputName)).filter { outline.inputs[$0] == nil }
        let given = file.inputs.filter { !settings.contains($0.key) }
        let reset = file.reset.filter { !settings.contains($0) }
        let inputs = try CarriedInputs(given: given, reset: reset, outline: outline, earlier: earlier).values
        let known = inputs.filter { file.inputs[$0.key] != nil || !$0.value.contains(Redaction.mark) }
        let read = try await excerpt(of: file, inputs: known, lacksInputs: known != inputs, organisation: organisation)
        var upload = Upload(inputs: file.inputs, name: read.name)
        upload.excerpt = read.excerpt
        return (read, NextFile(upload, resetInputs: file.reset))
    }

    func send(_ bundles: [PackedBundle], _ warn: Warn) async throws {
        for bundle in bundles {
            let warning = try await BundleRelay.send(bundle) { step in
                try await gateway.send(.post, ["bundles"], body: step, mayRepeat: true)
            }
            warning.map(warn)
        }
    }
}
