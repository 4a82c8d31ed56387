import Dispatch
import Testing
import Waiting

struct MonotonicSemaphoreTests {
    @Test func eachSignalEndsOneWait() {
        let semaphore = MonotonicSemaphore()
        semaphore.signal()
        semaphore.signal()
        let limits: [Duration] = [.zero, .seconds(-1), .milliseconds(1), .seconds(-1)]
        #expect(limits.map(semaphore.wait(atMost:)) == [true, true, false, false])
    }

    @Test func aSignalOfAnotherThreadEndsAWait() {
        let semaphore = MonotonicSemaphore()
        DispatchQueue(label: "signal").asyncAfter(deadline: .now() + .milliseconds(20)) { semaphore.signal() }
        #expect(semaphore.wait(atMost: .seconds(60)))
    }
}
