/// Draws a QR code on a terminal, with two rows of modules in each line.
enum QRCodeText {
    /// The standard's quiet zone.
    private static let margin = 4
    /// The largest QR code has this many modules in a row.
    private static let mostModules = 177

    /// - Parameter rows: a text for each row, with 1 for a dark module.
    static func text(of rows: [String]) -> String {
        let modules: [[UInt8]] = rows.prefix(mostModules).map { Array($0.utf8) }
        func isDark(_ x: Int, _ y: Int) -> Bool {
            guard modules.indices.contains(y), modules[y].indices.contains(x) else { return false }
            return modules[y][x] == UInt8(ascii: "1")
        }
        let end = modules.count + margin
        var text = ""
        for y in stride(from: -margin, to: end, by: 2) {
            // The colours are set, because many apps cannot read a light code on a dark ground.
            text += "\u{1B}[30;107m"
            for x in -margin..<end {
                switch (isDark(x, y), isDark(x, y + 1)) {
                case (true, true): text += "█"
                case (true, false): text += "▀"
                case (false, true): text += "▄"
                case (false, false): text += " "
                }
            }
            text += "\u{1B}[0m\n"
        }
        return text
    }
}
