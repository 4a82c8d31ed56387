import CloudModel
import Foundation
import Provisioners
import Synchronization
import Testing

let owner = CloudOwner(id: "c1")

/// A cloud's API in this process. A test may disturb single calls, and no pause takes time.
actor FakeWire<API: FakeAPI> {
    enum Fault {
        case answer(CloudLink.Answer)
        /// The cloud does the work, and its answer is lost.
        case lostAnswer
    }

    private(set) var api = API()
    private(set) var requests: [CloudLink.Request] = []
    private(set) var pauses: [Duration] = []
    private var faults: [String: [Fault]] = [:]
    /// It begins at 2015-08-30T12:36:00Z.
    private let clock = Mutex(1_440_938_160)

    nonisolated var link: CloudLink {
        CloudLink(
            send: { request async throws(CloudError) in try await self.answer(request) },
            sleep: { await self.record($0) }, now: { self.clock.withLock { $0 } })
    }

    /// The next calls of this name meet these faults.
    func disturb(_ call: String, _ next: [Fault]) { faults[call] = next }
    nonisolated func advance(seconds: Int) { clock.withLock { $0 += seconds } }
    func change(_ change: @Sendable (inout API) -> Void) { change(&api) }
    func calls(_ name: String) -> [CloudLink.Request] { requests.filter { API.name(of: $0) == name } }

    private func record(_ pause: Duration) { pauses.append(pause) }

    private func answer(_ request: CloudLink.Request) throws(CloudError) -> CloudLink.Answer {
        requests.append(request)
        let name = API.name(of: request)
        guard faults[name]?.isEmpty == false else { return api.answer(request) }
        if case .answer(let answer) = faults[name]?.removeFirst() { return answer }
        _ = api.answer(request)
        throw CloudError(.noAnswer)
    }
}

protocol FakeAPI: Sendable {
    init()
    static func name(of request: CloudLink.Request) -> String
    mutating func answer(_ request: CloudLink.Request) -> CloudLink.Answer
}

func fields(of form: some StringProtocol) -> [String: String] {
    let pairs = form.split(separator: "&").map {
        $0.components(separatedBy: "=").map { $0.removingPercentEncoding ?? "" }
    }
    return Dictionary(uniqueKeysWithValues: pairs.map { ($0[0], $0[1]) })
}

func failure<T>(of call: () async throws -> T) async -> CloudError? {
    do { _ = try await call() } catch { return error as? CloudError }
    return nil
}

func wanted(_ name: String, size: String, image: String, zone: String? = nil, ports: [Int] = []) -> MachineRequest {
    let template = MachineTemplate(size: size, image: image)
    var request = MachineRequest(
        name: name, pool: "web", template: template, zone: zone, userData: "#cloud-config\né+&")
    request.publicPorts = ports
    return request
}

/// A home folder with these files, which is deleted with this value.
final class Home {
    let path = NSTemporaryDirectory() + "gulp-home-\(UUID())"

    init(_ files: [String: String], as encode: (String) -> Data = { Data($0.utf8) }) throws {
        for (name, text) in files {
            let file = URL(fileURLWithPath: "\(path)/\(name)")
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try encode(text).write(to: file)
        }
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    /// Returns the settings and the credentials together.
    func discover(
        _ kind: any ProvisionerKind.Type, _ given: [String: String] = [:], _ variables: [String: String] = [:]
    )
        throws -> [String: String]
    {
        let found = try kind.discover(given: given, environment: variables.merging(["HOME": path]) { $1 })
        let all = found.settings.merging(found.credentials.values) { $1 }
        // A new cluster's first machine gets these, and has none of the files.
        let again = try kind.discover(given: all, environment: [:])
        #expect(again.settings == found.settings && again.credentials == found.credentials)
        return all
    }
}

/// A text as Linux, Notepad and PowerShell save it.
let encodings: [@Sendable (String) -> Data] = [
    { Data($0.utf8) }, { Data(("\u{feff}" + $0.replacingOccurrences(of: "\n", with: "\r\n")).utf8) },
    { $0.replacingOccurrences(of: "\n", with: "\r\n").data(using: .utf16) ?? Data() },
]
