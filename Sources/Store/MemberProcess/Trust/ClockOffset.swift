import Certificates
import Foundation
import Logging

/// The difference between this machine's clock and that of the voter which has just answered.
struct ClockOffset {
    enum Verdict { case fine, off, tooFarOff }

    let own: Date
    let cluster: Date

    /// Certificates begin a day early. Two machines may be off in opposite directions, so each gets half of that.
    private static let limit = Authority.backdating / 2
    private static let noticeable: TimeInterval = 600

    var verdict: Verdict {
        let seconds = abs(own.timeIntervalSince(cluster))
        return seconds > Self.limit ? .tooFarOff : seconds > Self.noticeable ? .off : .fine
    }

    func log(to logger: Logger) {
        let times: Logger.Metadata = ["here": "\(own.ISO8601Format())", "cluster": "\(cluster.ISO8601Format())"]
        switch verdict {
        case .fine: break
        case .off: logger.warning("this machine's clock differs from the cluster's; set it by NTP", metadata: times)
        case .tooFarOff:
            logger.error(
                "this machine's clock is more than 12 hours from the cluster's, so certificates are refused; set the clock that is wrong",
                metadata: times)
        }
    }
}
