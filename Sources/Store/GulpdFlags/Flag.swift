import MemberIdentity
import TextParsing

/// One of etcd's flags: how its value reads, what it is when not given, and whether it is served.
struct Flag: Sendable {
    /// How a value is spelled.
    enum Kind: Sendable, Equatable {
        case boolean
        case unsigned
        case integer
        case duration
        case text
        /// A path in the file system. Its bytes need not be UTF-8; see ``SystemText``.
        case path
        case urls
        /// URLs, or nothing.
        case optionalURLs
        case choice([String])
        /// A flag of etcd's first versions that it still takes and ignores.
        case ignored
    }

    let name: String
    let kind: Kind
    let defaultText: String
    /// The flag's description for `--help`; nil when it is not served.
    let help: String?
    /// Values that ask for what happens anyway, beside the default.
    var equivalents: [String] = []
    /// Why any value is accepted though it changes nothing here; the log says so. nil when it is served or refused.
    var idleReason: String?
    /// Whether the values of a repeated flag are joined by commas. Otherwise the last value counts.
    var accumulates = false
    /// Why a value other than the default is refused, and the fix. nil when it is served or ignored.
    var refusalReason: String?
    /// Whether the flag is also known with `experimental-` before its name.
    var hasExperimentalName = false

    /// The same flag, also known with `experimental-` before its name.
    var onceExperimental: Flag {
        var flag = self
        flag.hasExperimentalName = true
        return flag
    }

    /// The flag under its name with `experimental-`; nil if it has none.
    var experimentalForm: Flag? {
        hasExperimentalName ? Flag("experimental-\(name)", kind, defaultText) : nil
    }

    var isServed: Bool { help != nil }

    /// The name of its variable after `ETCD_` or `GULPD_`.
    var variableSuffix: String {
        name.uppercased().replacing("-", with: "_")
    }

    /// Why `value` cannot be one of this flag; nil when it can. In the words of Go's flag package and etcd.
    func complaint(about value: String) -> String? {
        if kind != .path, !SystemText.isUnicode(value) { return "it is not UTF-8" }
        switch kind {
        case .text, .path, .ignored: return nil
        case .boolean: return (try? GoSyntax.bool(value)) == nil ? "parse error" : nil
        case .duration: return (try? GoDuration.nanoseconds(value)) == nil ? "parse error" : nil
        case .choice(let values):
            return values.contains(value) ? nil : "invalid value, expected one of \(values.joined(separator: ", "))"
        case .unsigned, .integer:
            let digits = kind == .integer && value.hasPrefix("-") ? String(value.dropFirst()) : value
            do throws(GoSyntaxError) {
                let magnitude = try GoSyntax.uint64(digits)
                return kind == .integer && magnitude > UInt64(Int64.max) ? "value out of range" : nil
            } catch {
                return error.isOutOfRange ? "value out of range" : "parse error"
            }
        case .optionalURLs where value.isEmpty: return nil
        case .urls, .optionalURLs:
            do throws(MemberURLError) {
                _ = try MemberURL.list(value)
                return nil
            } catch { return error.description }
        }
    }

    /// Whether `value`, which `complaint(about:)` found nothing wrong with, asks for what is done anyway.
    func isDefault(_ value: String) -> Bool {
        if value == defaultText || equivalents.contains(value) { return true }
        switch kind {
        case .ignored: return true
        case .boolean: return (try? GoSyntax.bool(value)) == (try? GoSyntax.bool(defaultText))
        case .duration: return (try? GoDuration.nanoseconds(value)) == (try? GoDuration.nanoseconds(defaultText))
        case .unsigned, .integer:
            guard let given = try? GoSyntax.uint64(value), let usual = try? GoSyntax.uint64(defaultText) else {
                return false
            }
            return given == usual
        case .text, .path, .urls, .optionalURLs, .choice: return false
        }
    }

    static func named(_ name: String) -> Flag? { byName[name] }

    private static let byName = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })
}
