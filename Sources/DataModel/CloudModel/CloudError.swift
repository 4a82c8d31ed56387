import LaunchRecords

/// Why a call to a cloud has failed. Code reads the kind, and people read the description.
package struct CloudError: Error, Record, CustomStringConvertible {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        /// A setting is missing or wrong. The subject names it.
        case setting
        case credentials
        /// The credentials are right, but may not do this. The subject names the call.
        case forbidden
        case unknownImage = "unknown-image"
        case unknownSize = "unknown-size"
        case unknownZone = "unknown-zone"
        case quota
        /// The zone has no machine of that size now. Another zone may have one.
        case capacity
        case throttled
        /// Something is still in use, so a later call may succeed.
        case busy
        /// The call did not reach the cloud.
        case unreachable
        /// The call may have been carried out. Every other kind means that it was not.
        case noAnswer = "no-answer"
        /// The cloud has refused for another reason.
        case refused

        /// A later release may add kinds.
        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .refused }
    }

    private static let longestDetail = 600

    package var kind: Kind
    /// The setting, image, size, zone or call that it is about.
    package var subject: String?
    /// The cloud's or the driver's own words, without secrets.
    package var detail: String
    /// A next step that is more exact than the kind's.
    package var advice: String?

    package init(_ kind: Kind, _ subject: String? = nil, detail: String = "", advice: String? = nil) {
        self.kind = kind
        self.subject = subject
        self.detail = detail.printable(limit: Self.longestDetail)
        self.advice = advice
    }

    /// Whether the same call may succeed later without a person's help.
    package var isPassing: Bool { [.capacity, .throttled, .busy, .unreachable, .noAnswer].contains(kind) }

    package var description: String {
        let (finding, nextStep) = wording
        return finding + (detail.isEmpty ? "" : " (\(detail))") + "; " + (advice ?? nextStep)
    }

    private var wording: (finding: String, nextStep: String) {
        let named = subject.map { " " + $0 } ?? ""
        return switch kind {
        case .setting: ("the setting\(named) is missing or wrong", "give it by --set NAME=VALUE")
        case .credentials: ("the cloud does not accept the credentials", "correct them, and add the cloud again")
        case .forbidden: ("the credentials do not permit the call\(named)", "grant it in the cloud's console")
        case .unknownImage:
            ("the cloud has no image\(named)", "name a Debian 12 or 13 image with cloud-init by --image")
        case .unknownSize: ("the cloud has no size\(named)", "name one of its machine types by --size")
        case .unknownZone: ("the cloud has no zone\(named)", "megam clouds check lists the zones")
        case .quota: ("the account's quota is used up", "raise it at the cloud, or ask for fewer or smaller machines")
        case .capacity: ("the cloud has no capacity now", "try again later, or with another zone or size")
        case .throttled: ("the cloud limits the rate of calls", "try again later")
        case .busy: ("the cloud still uses\(subject == nil ? " it" : named)", "try again later")
        case .unreachable: ("the cloud cannot be reached", "check the network and the cloud's address")
        case .noAnswer: ("the cloud has not answered, and may have done it", "try again later")
        case .refused: ("the cloud has refused\(named)", "correct the cause, and try again")
        }
    }
}
