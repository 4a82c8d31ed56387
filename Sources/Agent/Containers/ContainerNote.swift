import Glibc
import LaunchModel
import LocalNode
import RunModel

/// The file `container` in a run's directory. The attendant writes it before the start, so a run without it has
/// started no container.
struct ContainerNote: Record {
    /// A container's end. With neither a code nor a refusal, nobody knows how it ended.
    struct End: Record {
        var code: Int32?
        /// Why it was not started.
        var refusal: String?
        /// Whether the refusal is no fault of the component.
        var isTransient: Bool?
        /// The end in words, where the code does not explain it.
        var detail: String?

        var ending: Ending {
            if let refusal { return .notStarted(errno: isTransient == true ? 0 : EINVAL, message: refusal) }
            return code.map { .exited(code: $0) } ?? .lost
        }
    }

    var id: String?
    /// Set only when nothing of the container runs.
    var end: End?
    /// Set once a container with names runs: its first process if that is confirmed, and its address or the empty text.
    var pid: Int32?
    var address: String?

    /// Returns nil if there is no note. A damaged one reads as empty, because its container may run.
    static func read(in directory: String) -> ContainerNote? {
        do { return try readSmallFile("\(directory)/container").map { try ContainerNote(json: $0) } } catch {
            return ContainerNote()
        }
    }

    func write(in directory: String) throws(AgentError) { try replaceFile("\(directory)/container", json) }
}
