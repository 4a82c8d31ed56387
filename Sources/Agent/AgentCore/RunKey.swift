import LaunchModel

/// Names one run on this node: the instance, the token of its assignment, and which attempt it is, counted from 1.
package struct RunKey: Hashable, Sendable, Comparable, CustomStringConvertible {
    package var instance: InstanceID
    package var token: Int64
    package var attempt: Int

    /// `TOKEN.ATTEMPT`: the name of its directory within the instance's.
    package var directoryName: String { "\(token).\(attempt)" }

    package var description: String { "\(instance)/\(directoryName)" }

    package init(_ instance: InstanceID, token: Int64, attempt: Int) {
        self.instance = instance
        self.token = token
        self.attempt = attempt
    }

    /// Parses the name of a run's directory; nil for any other name.
    package init?(_ instance: InstanceID, directoryName: some StringProtocol) {
        let parts = directoryName.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let token = Int64(parts[0]), let attempt = Int(parts[1]), token > 0, attempt > 0,
            directoryName == "\(token).\(attempt)"
        else { return nil }
        self.init(instance, token: token, attempt: attempt)
    }

    package static func < (a: Self, b: Self) -> Bool {
        (a.instance, a.token, a.attempt) < (b.instance, b.token, b.attempt)
    }
}
