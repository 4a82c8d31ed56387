import CloudModel
import Foundation
import LaunchRecords

// Neutron gives its errors a type. Nova gives only a status and a sentence, so this file has to read those.
extension CloudError {
    /// - Parameter call: the method and the path, for people.
    static func openStack(_ answer: CloudLink.Answer, to call: String, secrets: [String?]) -> CloudError {
        // Each service wraps its error in an object of another name. Glance may send plain text or HTML.
        let body = JSONTree(parsing: answer.body)
        let problem = body.fields.first { $0.value["message"].text != nil }?.value ?? body
        let message = (problem["message"].text ?? "").hiding(secrets)
        let detail = "HTTP \(answer.status)" + (message.isEmpty ? "" : ": \(message)")
        func error(_ kind: Kind, _ subject: String? = nil) -> CloudError { CloudError(kind, subject, detail: detail) }
        switch problem["type"].text {
        case "OverQuota": return error(.quota)
        case "IpAddressGenerationFailure", "ExternalIpAddressExhausted": return error(.capacity)
        case "SecurityGroupInUse": return error(.busy, "a security group")
        case "ExternalGatewayForFloatingIPNotFound": return noRouter(detail: detail)
        default: break
        }
        switch answer.status {
        case 401: return error(.credentials)
        case 403: return namesQuota(message) ? error(.quota) : error(.forbidden, call)
        case 406: return CloudError(.refused, call, detail: detail, advice: "the driver needs OpenStack Pike or later")
        case 413: return error(answer.headers["retry-after"] == nil || namesQuota(message) ? .quota : .throttled)
        case 429: return error(.throttled)
        // A proxy may answer so after the service has done the work.
        case 500...: return error(.noAnswer)
        default: return error(.refused, call)
        }
    }

    /// Maps the `fault` of a server that Nova had accepted.
    static func openStack(fault message: String) -> CloudError {
        if message.contains("ServerGroup policy is not supported") {
            return CloudError(
                .setting, "anti-affinity", detail: message, advice: "add the cloud with --set anti-affinity=false")
        }
        if message.contains("No valid host") || message.contains("Exhausted all hosts") {
            return CloudError(.capacity, detail: message)
        }
        return CloudError(namesQuota(message) ? .quota : .refused, detail: message)
    }

    static func noRouter(detail: String) -> CloudError {
        CloudError(
            .setting, "floating-network", detail: detail,
            advice: "connect the machines' network to it by a router, or give --set floating-network=none")
    }

    /// The error of a step that prepares a server. A lost answer has made no machine, and the next attempt finds
    /// whatever the step has made.
    var beforeAnyServer: CloudError { kind == .noAnswer ? CloudError(.unreachable, detail: detail) : self }

    private static func namesQuota(_ message: String) -> Bool {
        ["quota", "limitexceeded", "maximum number of"].contains { message.lowercased().contains($0) }
    }
}
