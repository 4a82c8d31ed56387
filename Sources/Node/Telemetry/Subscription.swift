import AgentAPI
import Feedback
import LaunchModel

/// Turns the history into the responses to one request.
struct Subscription {
    /// A response ends with the frame that passes this size in the history.
    private static let responseBytes = 128 << 10

    private let subjects: Set<Substring>
    private let metrics: Set<String>
    /// The machine's start, in milliseconds since 1970.
    private let boot = Timestamp.now.milliseconds - uptimeMilliseconds()
    private var cursor: History.Cursor

    init(_ request: Megam_FeedbackRequest) {
        subjects = Set(request.subjects.map { $0[...] })
        metrics = Set(request.metrics)
        let since = min(request.since, Frame.soundTimes.upperBound)
        cursor = History.Cursor(after: since > 0 ? since - boot : uptimeMilliseconds() + since)
    }

    /// A response without frames. Its time lets the client compare clocks.
    var greeting: Megam_FeedbackResponse { .with { $0.now = boot + uptimeMilliseconds() } }

    /// Returns nil at the end of the history.
    mutating func next(from history: History) -> Megam_FeedbackResponse? {
        var frames: [Megam_FeedbackFrame] = []
        var bytes = 0
        while bytes < Self.responseBytes, let change = history.next(&cursor) {
            bytes += change.bytes
            frames.append(frame(change))
        }
        var response = greeting
        response.frames = frames
        return frames.isEmpty ? nil : response
    }

    private func frame(_ change: Change) -> Megam_FeedbackFrame {
        var frame = Megam_FeedbackFrame()
        frame.time = boot + change.end
        frame.spanMilliseconds = change.end - change.start
        frame.whole = change.isWhole
        frame.ended = change.ended.filter(wants)
        for (instance, sample) in change.samples where wants(instance) {
            var message = Megam_FeedbackSample()
            message.instance = instance
            message.token = sample.token
            message.startedAt = sample.startedAt
            for (name, value) in zip(sample.names, sample.values) where metrics.isEmpty || metrics.contains(name) {
                message.metrics[name] = value
            }
            frame.samples.append(message)
        }
        return frame
    }

    private func wants(_ instance: String) -> Bool {
        var subject = instance[...]
        while !subjects.isEmpty, !subjects.contains(subject) {
            guard let dot = subject.utf8.lastIndex(of: UInt8(ascii: ".")) else { return false }
            subject = subject[..<dot]
        }
        return true
    }
}
