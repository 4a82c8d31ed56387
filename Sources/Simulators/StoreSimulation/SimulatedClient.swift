/// Identifies a client's attempt that waits for an answer; also the request's id in the log.
struct ClientAddress: Equatable {
    var client: Int
    var attempt: UInt64

    private static let internalBit: UInt64 = 1 << 63

    init(client: Int, attempt: UInt64) {
        self.client = client
        self.attempt = attempt
    }

    /// nil for a member's own requests.
    init?(_ request: RequestID) {
        guard request.rawValue & Self.internalBit == 0 else { return nil }
        client = Int(request.rawValue >> 48)
        attempt = request.rawValue & 0xffff_ffff_ffff
    }

    var requestID: RequestID { RequestID(UInt64(client) << 48 | attempt) }

    static func internalRequest(place: Int, life: Int, count: UInt64) -> RequestID {
        RequestID(internalBit | UInt64(place) << 56 | UInt64(life) << 32 | count)
    }
}

/// One client: a request at a time, asked again elsewhere when it is not answered, and one watch.
struct SimulatedClient {
    struct Pending {
        var request: ClientRequest
        /// Why it has to be refused, whatever the state.
        var flaw: StoreError?
        var attemptsLeft: Int
        var sentAt: Int64
        /// The newest revision acknowledged to anybody when this attempt was sent.
        var floor: Int64
        /// The newest revision that the asked member had shown to anybody by then, and in which of its lives.
        var shown: (life: Int, revision: Int64)
        /// The newest compaction acknowledged by then.
        var compacted: Int64
        /// Where the histories have it, once it has reached a member and if it may change something.
        var operation: Int?
    }

    let number: Int
    var member: Int
    var attempt: UInt64 = 0
    var pending: Pending?
    var memory: ClientMemory
    /// When it means to begin the next request.
    var dueAt: Int64 = 0
    /// Answered since the faults stopped.
    var servedInCalm = 0

    var watch: SimulatedWatch
    /// When it looks after its watch next.
    var watchTurnAt: Int64 = 0

    init(number: Int, members: Int, keys: Int, watch: WatchRequest, _ random: inout SimulationRandom) {
        self.number = number
        member = random.below(members)
        memory = ClientMemory(client: number, keys: keys)
        self.watch = SimulatedWatch(watch, serial: 0)
    }
}
