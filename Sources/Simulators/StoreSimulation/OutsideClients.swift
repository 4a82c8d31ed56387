/// Gets the answers for clients that another simulator runs, as that of the platform does.
protocol OutsideClients: AnyObject {
    func receive(_ reply: ClientReply, to request: UInt64)
    func watchCreated(_ serial: Int, _ outcome: Result<WatchID, StoreError>, revision: Int64)
    func deliver(_ delivery: WatchDelivery, to serial: Int)
    /// - Parameter isRequested: it answers a request for progress; otherwise the watch has only been quiet.
    func tellProgress(to serial: Int, revision: Int64, isRequested: Bool)
}

extension SimulatedCluster {
    /// The number that all outside clients share in a ``ClientAddress`` or a ``WatchOwner``.
    static let outsideClient = 1_000

    /// Passes a request to a member. ``outside`` gets the answer under `number`, if there is one.
    func submit(_ request: ClientRequest, number: UInt64, to life: MemberLife) {
        pass(request, from: ClientAddress(client: Self.outsideClient, attempt: number), to: life)
    }
}
