/// # SizeText: sizes and cores as people, Docker and Kubernetes write them
///
/// | unit | means |
/// | --- | --- |
/// | none, `B` | bytes |
/// | `kB`, `KB`, `MB`, `GB`, `TB` | powers of 1,000 |
/// | any other spelling of these: `MiB`, `Mi`, `M`, `m`, `mb` | powers of 1,024 |
///
/// Docker reads `512M` as 512 × 1,024², and Kubernetes as 512 × 1,000². The larger reading wins, so that no component
/// gets less memory than its author meant. All arithmetic is exact.
public enum SizeText {
    /// Reads `128MiB`, `512m`, `1.5g`, `1Gi`, `500MB`, `1e9` or a number of bytes, rounded down; nil for any other text.
    public static func bytes(_ text: String) -> Int64? {
        guard let (number, unit) = split(text), let factor = factor(of: unit) else { return nil }
        return Int64(exactly: number.digits * factor / number.divisor)
    }

    /// Reads `2`, `0.5`, `.5` or `500m` as thousandths of a core; nil for any other text, and for a finer fraction.
    public static func millicores(_ text: String) -> Int64? {
        guard let (number, unit) = split(text), unit == "" || unit == "m" else { return nil }
        let product = number.digits * (unit == "m" ? 1 : 1_000)
        return product % number.divisor == 0 ? Int64(exactly: product / number.divisor) : nil
    }

    private static func factor(of unit: String) -> Int128? {
        let decimal: [String: Int128] = [
            "": 1, "B": 1, "b": 1, "kB": 1_000, "KB": 1_000, "MB": 1_000_000, "GB": 1_000_000_000,
            "TB": 1_000_000_000_000,
        ]
        if let factor = decimal[unit] { return factor }
        let letters = unit.lowercased()
        guard let power = ["k", "m", "g", "t"].firstIndex(of: letters.prefix(1)),
            ["", "b", "i", "ib"].contains(letters.dropFirst())
        else { return nil }
        return 1 << (10 * (power + 1))
    }

    /// A number that is not negative. Both parts are at most 2⁶³, so that no product with a unit overflows.
    private struct Fraction {
        var digits: Int128
        var divisor: Int128
    }

    private static func split(_ text: String) -> (number: Fraction, unit: String)? {
        guard text.utf8.count <= 40 else { return nil }
        var rest = text.utf8[...]
        func digits() -> String {
            let found = rest.prefix { (48...57).contains($0) }
            rest = rest.dropFirst(found.count)
            return String(decoding: found, as: UTF8.self)
        }
        func skip(_ signs: String) -> Bool {
            guard let first = rest.first, signs.utf8.contains(first) else { return false }
            rest = rest.dropFirst()
            return true
        }
        let whole = digits()
        let hasPoint = skip(".")
        let fraction = digits()
        guard let number = Int64(whole + fraction), hasPoint != fraction.isEmpty else { return nil }
        var exponent = -fraction.count
        if skip("eE") {
            _ = skip("+")
            guard let written = Int8(digits()), rest.isEmpty else { return nil }
            exponent += Int(written)
        }
        guard abs(exponent) <= 18 else { return nil }
        let power = (0..<abs(exponent)).reduce(Int128(1)) { power, _ in power * 10 }
        let value =
            exponent < 0
            ? Fraction(digits: Int128(number), divisor: power) : Fraction(digits: Int128(number) * power, divisor: 1)
        guard value.digits <= Int128(Int64.max) else { return nil }
        return (value, String(decoding: rest.drop { $0 == 32 }, as: UTF8.self))
    }
}
