/// Makes the members agree on a protocol version, as `MemberRuntime` does.
extension MemberLife {
    func agreeOnVersion() {
        if let version = apply.versionToRaise {
            propose(.protocolVersion(version), by: cluster.trustedCaller, inTerm: leadingTerm)
        }
        guard let own = apply.members.first(where: { $0.id == id }) else { return }
        let isDue = own.clientURLs.isEmpty || apply.publicationIsDue
        guard isDue, cluster.now - (publishedAt ?? .min / 2) > 3_000_000 else { return }
        publishedAt = cluster.now
        var attributes = SimulatedCluster.attributes(of: id)
        attributes.clientURLs = ["http://m\(id):2379"]
        attributes.protocolVersion = version
        propose(.publish(attributes), by: .anonymous, inTerm: nil)
    }

    func propose(_ command: ReplicatedCommand, by caller: Caller, inTerm term: Term?) {
        internalRequests += 1
        let request = ClientAddress.internalRequest(place: place, life: number, count: internalRequests)
        let proposal = Proposal(origin: id, requestID: request, caller: caller, command: command)
        post(.proposal(ProposedEntry(requestID: request, payload: proposal.encoded(), leadingTerm: term)))
    }
}
