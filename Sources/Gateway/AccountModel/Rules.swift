import Foundation
import LaunchModel
import REST

/// The checks of what people type. Each returns the form that is stored, or throws a problem that names the field.
public enum Rules {
    /// Checks an email, and returns it in lower case.
    public static func email(_ text: String) throws -> String {
        let email = text.trimmingCharacters(in: .whitespacesAndNewlines)
        let parts = email.split(separator: "@", omittingEmptySubsequences: false)
        // ASCII keeps out addresses that only look like somebody else's.
        let isPlain = email.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "@._+-'".contains($0)) }
        guard parts.count == 2, !parts.contains(""), isPlain, email.utf8.count <= 254 else {
            throw Problem.invalid(
                "email", "give an address such as ada@example.org, of at most 254 ASCII letters, digits and . _ + - '")
        }
        return email.lowercased()
    }

    /// Checks a new password. Only its length counts.
    public static func password(_ text: String) throws -> String {
        guard text.utf8.count <= 1024, text.count >= 8 else {
            throw Problem.invalid("password", "choose a password of at least 8 characters and at most 1,024 bytes")
        }
        return text
    }

    /// Checks a line of free text, such as a person's name, and trims it.
    public static func line(_ text: String, field: String = "name", limit: Int = 200) throws -> String {
        let line = text.trimmingCharacters(in: .whitespacesAndNewlines)
        let scalars = line.unicodeScalars
        guard scalars.count <= limit, !scalars.contains(where: { $0.properties.generalCategory == .control }) else {
            throw Problem.invalid(field, "give one line of at most \(limit) characters, without control characters")
        }
        return line
    }

    /// Checks the name of an organisation or of a catalogue entry.
    public static func name(_ text: String) throws -> String {
        if let complaint = Names.complaint(about: text) { throw Problem.invalid("name", complaint) }
        return text
    }
}
