import AgentAPI
import ByteCoding
import Feedback
import LaunchModel

/// Turns the history into the responses to one request. Protobuf allows fields in any order, so the repeated ones are
/// appended to the encoded rest of their message.
struct Subscription {
    /// The first byte of a field of feedback.proto: its number, and that a length follows.
    private enum Tag {
        static let frameOfResponse: UInt8 = 2 << 3 | 2
        static let sampleOfFrame: UInt8 = 4 << 3 | 2
    }

    /// A response ends with the frame that passes this size in the history.
    private static let responseBytes = 48 << 10

    private let subjects: Set<Substring>
    private let metrics: Set<String>
    /// The machine's start, in milliseconds since 1970.
    private let boot = Timestamp.now.milliseconds - uptimeMilliseconds()
    private var cursor: History.Cursor
    private let launch: Int64?
    /// With a ``launch``, the instances of which the subscriber has had a sample.
    private var shown: Set<String> = []

    /// - Parameter launch: leaves out the instances of earlier launches, whose name may have been another organisation's.
    init(_ request: Megam_FeedbackRequest, launch: Int64? = nil) {
        self.launch = launch
        subjects = Set(request.subjects.map { $0[...] })
        metrics = Set(request.metrics)
        let since = min(request.since, Frame.soundTimes.upperBound)
        cursor = History.Cursor(after: since > 0 ? since - boot : uptimeMilliseconds() + since)
    }

    /// Returns an encoded response without frames. Its time lets the client compare clocks.
    func greeting() throws -> [UInt8] {
        try Megam_FeedbackResponse.with { $0.now = boot + uptimeMilliseconds() }.serializedBytes()
    }

    /// Returns an encoded response, or nil at the end of the history.
    mutating func next(from history: History) throws -> [UInt8]? {
        var frames: [UInt8] = []
        var bytes = 0
        while bytes < Self.responseBytes, let change = history.next(&cursor) {
            bytes += change.bytes
            frames.append(Tag.frameOfResponse)
            frames.appendPrefixed(try frame(change))
        }
        return frames.isEmpty ? nil : try greeting() + frames
    }

    private mutating func frame(_ change: Change) throws -> [UInt8] {
        let ended = change.ended.filter { wants($0) && (launch == nil || shown.contains($0)) }
        shown.subtract(ended)
        var frame: [UInt8] = try Megam_FeedbackFrame.with {
            $0.time = boot + change.end
            $0.spanMilliseconds = change.end - change.start
            $0.whole = change.isWhole
            $0.ended = ended
        }.serializedBytes()
        change.forEachSample { series, values in
            guard wants(series.instance), series.token > launch ?? .min else { return }
            if launch != nil { shown.insert(series.instance) }
            frame.append(Tag.sampleOfFrame)
            series.appendSample(values, only: metrics, to: &frame)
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
