/// Yields after each pause, and ends when the task is cancelled. It is for periodic work that cannot fail, such as a progress bar.
package struct Ticks: AsyncSequence, AsyncIteratorProtocol, Sendable {
    private let pause: Duration

    package init(every pause: Duration) { self.pause = pause }

    package func makeAsyncIterator() -> Ticks { self }

    package func next() async -> Void? { try? await Task.sleep(for: pause) }
}
