import GatewayClient
import Operations
import Refusals

/// Gets a line about a build that is under way.
public typealias BuildProgress = @Sendable (String) -> Void

/// Repeats a launch or an update while its images are being built. Each call waits some seconds on the node.
func waitingForBuilds<Value>(_ progress: BuildProgress, _ call: () async throws -> Value) async throws -> Value {
    var follower = BuildFollower()
    while true {
        let lines: [String]
        do { return try await call() } catch let error as OperationError where error.cause.isBuildUnderWay {
            lines = follower.news(in: error.cause.builds, summary: error.description)
        } catch let error as GatewayError where error.cause?.isBuildUnderWay == true {
            lines = follower.news(in: error.cause?.builds, summary: error.description)
        }
        for line in lines { progress(line) }
    }
}
