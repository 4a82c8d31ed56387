internal import CQRCode

/// Draws QR codes by Debian's libqrcodegen.
enum QRCode {
    /// Returns a text for each row, with 1 for a dark module. There are no rows if the text is too long for a code.
    static func rows(of text: String) -> [String] {
        var scratch = [UInt8](repeating: 0, count: Int(CQRCode_BUFFER_BYTES))
        var code = [UInt8](repeating: 0, count: Int(CQRCode_BUFFER_BYTES))
        // A screen has no stains, so the least error correction is enough, and gives the smallest code.
        guard qrcodegen_encodeText(text, &scratch, &code, qrcodegen_Ecc_LOW, 1, 40, qrcodegen_Mask_AUTO, true) else {
            return []
        }
        let size = qrcodegen_getSize(code)
        var rows: [String] = []
        for y in 0..<size {
            var row = ""
            for x in 0..<size { row += qrcodegen_getModule(code, x, y) ? "1" : "0" }
            rows.append(row)
        }
        return rows
    }
}
