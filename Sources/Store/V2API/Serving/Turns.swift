/// Lets the requests that conflict on a key try one after the other. All at once would cost each a try per rival.
actor Turns {
    /// A key is present while some request has its turn.
    private var waiting: [[UInt8]: ArraySlice<CheckedContinuation<Void, Never>>] = [:]

    func isContended(_ key: [UInt8]) -> Bool { waiting[key] != nil }

    func begin(_ key: [UInt8]) async {
        guard isContended(key) else {
            waiting[key] = []
            return
        }
        await withCheckedContinuation { waiting[key]?.append($0) }
    }

    func end(_ key: [UInt8]) {
        if let next = waiting[key]?.popFirst() { next.resume() } else { waiting[key] = nil }
    }
}
