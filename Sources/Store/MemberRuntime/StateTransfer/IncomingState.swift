import Logging
import Raft
import Storage
import Transport

/// The follower's side of one attempt at a transfer. If the attempt breaks off, the received part stays for the next.
package final class IncomingState: SnapshotSink {
    private let receiver: SnapshotReceiver
    private var message: Message
    private let offer: SnapshotOffer?
    private let onComplete: (Message, SnapshotReceiver) -> Void
    private var logger: Logger
    private var lines = ProgressLines(now: .now)
    private var isComplete = false

    /// - Parameter onComplete: gets Raft's message and the state, when that is complete and checked.
    package init(
        _ message: Message, into states: StateDirectory, logger: Logger,
        onComplete: @escaping (Message, SnapshotReceiver) -> Void
    ) throws {
        offer = SnapshotOffer.decode(message.context)
        receiver = try states.makeReceiver(resuming: offer?.id)
        self.onComplete = onComplete
        self.message = message
        self.logger = logger
        self.message.context = []
        self.logger[metadataKey: "from"] = "\(message.from)"
        self.logger[metadataKey: "index"] = "\(message.snapshot?.index ?? .zero)"
        self.logger.info(position.isEmpty ? "receiving a snapshot" : "resuming a snapshot", metadata: progress)
    }

    package var position: [UInt8] { receiver.position.bytes > 0 ? receiver.position.encoded : [] }

    private var progress: Logger.Metadata {
        ProgressLines.fields(bytes: receiver.position.bytes, of: offer?.estimatedBytes)
    }

    package func write(_ chunk: [UInt8]) throws {
        isComplete = try receiver.receive(chunk)
        guard !isComplete, lines.isDue(now: .now) else { return }
        // Make the received chunks durable before logging, so that even a killed member resumes from the logged position.
        try receiver.checkpoint()
        logger.info("received part of a snapshot", metadata: progress)
    }

    package func finish() throws {
        guard isComplete, let mark = receiver.mark,
            message.snapshot == SnapshotMetadata(index: mark.index, term: mark.term, configuration: mark.configuration)
        else { throw TransferError.wrongSnapshot }
        logger.info("received a snapshot", metadata: ["bytes": "\(receiver.position.bytes)"])
        onComplete(message, receiver)
    }

    package func abort() {
        receiver.suspend()
        logger.info("a snapshot broke off", metadata: progress)
    }
}
