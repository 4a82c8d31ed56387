import CGuard
import Glibc
import RunModel

/// `gulp-guard --command`: runs a person's command with a run's user, environment and view of the machine.
///
/// It exchanges ``CommandFrame``s with the agent on descriptor 3. When that closes, as when gulpd dies, the command gets
/// SIGHUP and then SIGKILL. The guard is the subreaper of the command's processes, and none outlives it.
struct CommandProcess {
    private enum Interruption { case callerLeft, runEnded, instanceLeft }

    private static let caller: CInt = 3
    /// Beyond this backlog the command's output is not read, so a slow reader slows the command down.
    private static let mostUnsentBytes = 64 << 10

    private var received: [UInt8] = []
    private var unsent: [UInt8] = []
    private var input: ArraySlice<UInt8> = []
    private var hasInputEnded = false

    static func main() {
        var process = CommandProcess()
        var end: (code: CInt, reason: String)
        do { end = try process.run() } catch let failure as StartFailure {
            end = (failure.errno == ENOENT ? 127 : 126, failure.message)
        } catch { end = (126, "\(error)") }
        process.unsent += CommandFrame(.exit, [UInt8(truncatingIfNeeded: end.code)] + end.reason.utf8).bytes
        _ = fcntl(caller, F_SETFL, 0)
        while !process.unsent.isEmpty, process.send() {}
        // Closing with unread input would reset the connection, and the agent could lose the last frames.
        shutdown(caller, CInt(SHUT_WR))
        while process.receive() { process.received = [] }
    }

    private mutating func run() throws -> (code: CInt, reason: String) {
        let signals = cguard_take_signals()
        guard signals >= 0, cguard_become_subreaper() == 0 else { throw GuardError(cannot: "become", "subreaper") }
        _ = cguard_close_on_exec_from(Self.caller)
        let order = try readOrder()
        let bond = try LifetimeLimit(order)
        var specification = order.specification
        // A one-off command may outlive the run, and with it the run's group.
        let ownGroup = order.isOneOff ? specification.controlGroup?.twin(runID: specification.runID) : nil
        specification.controlGroup = ownGroup ?? specification.controlGroup
        defer { ownGroup?.remove() }
        try ownGroup?.create()
        let start = try ChildStart(specification)
        var streams = try CommandStreams(terminal: order.terminal, isRaw: order.specification.isAttendant)
        var pipes = try ChildPipes()
        let ends = streams.childEnds
        let pid = try start.fork(
            startPipe: pipes.writing[ChildPipes.Use.start.rawValue], input: ends[0], output: ends[1], errors: ends[2])
        pipes.closeWriting()
        streams.closeChildEnds()
        // Waiting for the exec makes sure that the child has its own process group before it gets a signal.
        var started = pollfd(fd: pipes.reading[ChildPipes.Use.start.rawValue], events: Int16(POLLIN), revents: 0)
        poll(&started, 1, 10_000)

        let interruption = relay(pid, signals, &streams, bond)
        if let interruption {
            streams.closeAll()
            kill(-pid, SIGHUP)
            kill(-pid, SIGCONT)
            // The time between SIGHUP and SIGKILL. An attendant gets a minute, because it must ask its container engine to
            // stop the command. Any other command gets none if the run has ended, because that may have been the run's
            // fencing deadline.
            let grace = order.specification.isAttendant ? 60 : interruption == .runEnded ? 0 : 2
            let deadline = BootTime.now + .seconds(grace)
            while Self.death(of: pid) == nil, .now < deadline { usleep(10_000) }
        }
        let death = Self.death(of: pid)
        kill(-pid, SIGKILL)
        endDescendants()
        if order.specification.isAttendant { _ = try? RunDirectory.sweep(runID: order.specification.runID) }
        if let failure = pipes.readStartFailure() { throw start.failure(failure) }
        for index in 0..<2 {
            // A process outside may have got hold of a pipe, so this needs a bound.
            for _ in 0..<256 { if let frame = streams.read(index) { unsent += frame.bytes } else { break } }
        }
        switch (interruption, death) {
        case (nil, let death?): return (death.status + (death.signalled != 0 ? 128 : 0), "")
        case (.runEnded, _): return (128 + SIGKILL, "the command was ended, because the instance's run has ended")
        case (.instanceLeft, _): return (128 + SIGKILL, "the command was ended, because the instance is gone")
        default: return (128 + SIGKILL, "the command was ended on its node")
        }
    }

    private mutating func readOrder() throws(GuardError) -> CommandStart {
        while receive() { if let frame = CommandFrame.pop(from: &received) { return try CommandStart(frame) } }
        throw GuardError("the agent has sent no command")
    }

    /// Passes input and output on. Returns nil when the command has ended by itself.
    private mutating func relay(_ pid: pid_t, _ signals: CInt, _ streams: inout CommandStreams, _ bond: LifetimeLimit)
        -> Interruption?
    {
        _ = fcntl(Self.caller, F_SETFL, O_NONBLOCK)
        while true {
            while case let number = cguard_next_signal(signals), number != 0 {
                if number == SIGTERM { return .callerLeft }
            }
            if Self.death(of: pid) != nil { return nil }
            while let frame = CommandFrame.pop(from: &received) { obey(frame, pid, streams) }
            writeInput(to: &streams)
            let outputs = unsent.count < Self.mostUnsentBytes ? streams.outputs : [-1, -1]
            var polled = (outputs + [Self.caller, bond.guardDescriptor, signals]).map {
                pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
            }
            if !unsent.isEmpty { polled[2].events |= Int16(POLLOUT) }
            if !input.isEmpty { polled.append(pollfd(fd: streams.input, events: Int16(POLLOUT), revents: 0)) }
            poll(&polled, nfds_t(polled.count), 1_000)
            for index in 0..<2 where polled[index].revents != 0 { unsent += streams.read(index)?.bytes ?? [] }
            if polled[2].revents != 0, !receive() { return .callerLeft }
            if !unsent.isEmpty, !send() { return .callerLeft }
            if polled[3].revents != 0 { return .runEnded }
            if !bond.hasFolder { return .instanceLeft }
        }
    }

    private mutating func obey(_ frame: CommandFrame, _ pid: pid_t, _ streams: CommandStreams) {
        switch frame.kind {
        case .input: input += frame.content
        // A terminal stays open, and Ctrl-D is its end of input.
        case .endOfInput: if streams.isTerminal { input.append(4) } else { hasInputEnded = true }
        case .resize: streams.resize(frame.content)
        case .interrupt:
            let foreground = streams.isTerminal ? tcgetpgrp(streams.input) : pid
            kill(-(foreground > 1 ? foreground : pid), SIGINT)
        default: break
        }
    }

    /// Input is dropped if the command has closed its end.
    private mutating func writeInput(to streams: inout CommandStreams) {
        if !input.isEmpty {
            let count = input.withUnsafeBytes { write(streams.input, $0.baseAddress, $0.count) }
            let mayRetry = count < 0 && errno == EAGAIN && !(streams.isTerminal && streams.outputs[0] < 0)
            if !mayRetry { input = count < 0 || count == input.count ? [] : input.dropFirst(count) }
            if input.isEmpty { unsent += CommandFrame(.taken).bytes }
        }
        if input.isEmpty, hasInputEnded { streams.closeInput() }
    }

    /// Returns false if the agent has gone.
    private mutating func receive() -> Bool {
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        let count = read(Self.caller, &chunk, chunk.count)
        if count < 0 { return errno == EAGAIN || errno == EINTR }
        received += chunk[..<count]
        return count > 0
    }

    /// Returns false if the agent has gone.
    private mutating func send() -> Bool {
        let count = write(Self.caller, unsent, unsent.count)
        if count < 0 { return errno == EAGAIN || errno == EINTR }
        unsent.removeFirst(count)
        return true
    }

    /// Reaps the orphans that have ended. The command stays unreaped, so that its pid is not reused.
    private static func death(of pid: pid_t) -> cguard_death? {
        var death = cguard_death()
        while cguard_find_dead(0, &death) > 0 {
            if death.pid == pid { return death }
            _ = cguard_reap(death.pid)
        }
        return nil
    }
}

/// The things that a command must not outlive.
private struct LifetimeLimit {
    /// A pidfd of the run's guard; -1 for a one-off command.
    let guardDescriptor: CInt
    private let folder: String
    private let inode: ino_t?

    init(_ order: CommandStart) throws(GuardError) {
        folder = String(order.run[..<(order.run.lastIndex(of: "/") ?? order.run.endIndex)])
        inode = Self.inode(of: folder)
        // The open directory keeps its inode's number from being reused.
        _ = open(folder, O_RDONLY | O_CLOEXEC)
        guard let descriptor = order.isOneOff ? -1 : try RunDirectory(adopting: order.run).guardIdentity()?.open()
        else {
            throw GuardError("the instance's run has just ended; try again")
        }
        guardDescriptor = descriptor
    }

    var hasFolder: Bool { inode != nil && Self.inode(of: folder) == inode }

    private static func inode(of path: String) -> ino_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_ino : nil
    }
}
