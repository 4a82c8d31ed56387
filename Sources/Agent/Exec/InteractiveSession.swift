import AgentClient
import Foundation
import Retry
import Synchronization

/// Something that takes a person's input and answers: a command, or a connection to a port.
protocol InteractiveSession: Sendable {
    /// Passes on `first` and the output, and returns the event `exit`. An error or a cancellation ends the conversation.
    func follow(after first: CommandEvent?, _ receive: (CommandEvent) async throws -> Void) async throws -> CommandEvent

    /// Returns false if the other side has not read the data before. Nothing of `piece` has had an effect then.
    func take(_ piece: CommandInput) async throws -> Bool
}

/// Lets one piece of input through at a time, so that memory is bounded, and each piece only once.
final class InputGate: Sendable {
    /// A call with input is answered within this time, so that no proxy gives up on it.
    private static let patience = Duration.seconds(5)

    private let state = Mutex((isBusy: false, sequence: 0))

    /// Hands a piece's data to `send`, unless it has had it. Returns false if the last piece is still not read.
    func pass(_ piece: CommandInput, to send: (Data) async -> Void) async throws -> Bool {
        guard let data = piece.data, !data.isEmpty else { return true }
        let deadline = ContinuousClock.now + Self.patience
        var pauses = BackOff(first: .milliseconds(1), longest: .milliseconds(100))
        var isNew = reserve(piece.sequence)
        while isNew == nil {
            guard .now < deadline else { return false }
            try await pauses.sleep()
            isNew = reserve(piece.sequence)
        }
        if isNew == true { await send(data) }
        return true
    }

    /// Notes that the last piece has been read.
    func release() { state.withLock { $0.isBusy = false } }

    /// Returns false for a piece that was taken before, and nil while the last one is not read.
    private func reserve(_ sequence: Int?) -> Bool? {
        state.withLock { state in
            if let sequence, sequence <= state.sequence { return false }
            guard !state.isBusy else { return nil }
            state = (true, sequence ?? state.sequence)
            return true
        }
    }
}
