import CloudModel
import Foundation
import LaunchModel
import Operations
import Refusals

extension OperationError {
    /// Explains a cloud's error.
    package init(_ error: CloudError, of cloud: String) {
        let mistakes: [CloudError.Kind] = [.setting, .unknownImage, .unknownSize, .unknownZone]
        var cause = RefusalCause(.cloudFailed, .cloud, cloud)
        cause.cloudError = error.kind.rawValue
        self.init(mistakes.contains(error.kind) ? .invalid : .refused, "\(cloud): \(error)", cause: cause)
    }
}

extension CloudCredentials {
    /// Hiding a shorter value would garble the text and protect nothing.
    private static let shortestHidden = 4

    /// Explains an error of a driver. A cloud or a command may quote the credentials in it, so they are hidden.
    func explain(_ error: any Error, of cloud: String) -> any Error {
        guard var error = error as? CloudError else { return error }
        let secrets = values.values.filter { $0.utf8.count >= Self.shortestHidden }.sorted { $0.count > $1.count }
        for secret in secrets {
            error.subject = error.subject?.replacingOccurrences(of: secret, with: "[hidden]")
            error.detail = error.detail.replacingOccurrences(of: secret, with: "[hidden]")
            error.advice = error.advice?.replacingOccurrences(of: secret, with: "[hidden]")
        }
        return OperationError(error, of: cloud)
    }

    func explaining<Value>(_ cloud: String, _ body: () throws -> Value) throws -> Value {
        do { return try body() } catch { throw explain(error, of: cloud) }
    }
}

func requireName(_ name: String, of noun: String) throws {
    guard name.utf8.count <= CloudLimits.nameLength else {
        throw OperationError.field("name", "a \(noun)'s name has at most \(CloudLimits.nameLength) characters")
    }
    if let complaint = Names.complaint(about: name) { throw OperationError.field("name", complaint) }
}

/// Whether a text has 1 to 63 ASCII letters, digits and these signs.
func isWord(_ text: String, with signs: String) -> Bool {
    (1...63).contains(text.utf8.count)
        && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || signs.contains($0)) }
}

/// Joins the first few names of a list that may be long.
package func some(_ names: [String]) -> String {
    names.prefix(5).joined(separator: ", ") + (names.count > 5 ? " and \(names.count - 5) more" : "")
}
