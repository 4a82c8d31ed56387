import MemberIdentity
import TextParsing

extension Settings {
    /// The values below were checked when they were set; the defaults are those of the table.
    private func value(_ name: String) -> Value {
        self[name] ?? Value(text: Flag.named(name)?.defaultText ?? "", source: .flag)
    }

    func urls(_ name: String) throws(ConfigurationError) -> [MemberURL] {
        let value = value(name)
        do throws(MemberURLError) { return try MemberURL.list(value.text) } catch {
            throw Self.invalid(name, value.text, value.source, error.description)
        }
    }

    /// Returns the URLs of listeners. kubeadm lists a URL twice if the node's address is the loopback address.
    func listenURLs(_ name: String) throws(ConfigurationError) -> [MemberURL] {
        if Flag.named(name)?.kind == .optionalURLs, text(name).isEmpty { return [] }
        var seen: Set<MemberURL> = []
        return try urls(name).filter { seen.insert($0).inserted }
    }

    /// Returns nil for an empty text.
    func optionalText(_ name: String) -> String? { self[name].flatMap { $0.text.isEmpty ? nil : $0.text } }

    /// Returns the items of a flag whose value is separated by commas.
    func list(_ name: String) -> [String] { Self.items(of: text(name)) }

    /// Splits a text, and drops empty items and the spaces around the others.
    static func items(of text: String, separator: Character = ",") -> [String] {
        text.split(separator: separator).compactMap { item in
            guard let first = item.firstIndex(where: { $0 != " " }), let last = item.lastIndex(where: { $0 != " " })
            else { return nil }
            return String(item[first...last])
        }
    }

    func integer(_ name: String) throws(ConfigurationError) -> Int {
        let value = value(name)
        guard let number = try? GoSyntax.uint64(value.text), let small = Int(exactly: number) else {
            throw Self.invalid(name, value.text, value.source, "value out of range")
        }
        return small
    }

    func signed(_ name: String) -> Int64 {
        let text = value(name).text
        let magnitude = Int64(
            clamping: (try? GoSyntax.uint64(text.hasPrefix("-") ? String(text.dropFirst()) : text)) ?? 0)
        return text.hasPrefix("-") ? -magnitude : magnitude
    }

    func isOn(_ name: String) -> Bool { (try? GoSyntax.bool(text(name))) == true }

    /// In nanoseconds.
    func duration(_ name: String) -> Int64 { (try? GoDuration.nanoseconds(value(name).text)) ?? 0 }

    /// An empty one counts as not given.
    func text(_ name: String) -> String {
        let text = value(name).text
        return text.isEmpty ? Flag.named(name)?.defaultText ?? "" : text
    }

    func choice<Choice: RawRepresentable<String>>(_ name: String) throws(ConfigurationError) -> Choice {
        let value = value(name)
        guard let choice = Choice(rawValue: value.text) else {
            throw ConfigurationError("unrecognized --\(name): \"\(value.text)\"; gulpd --help lists what it takes")
        }
        return choice
    }
}
