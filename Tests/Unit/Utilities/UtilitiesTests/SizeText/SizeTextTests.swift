import SeededRandom
import Testing
import TextParsing

@Test(
    arguments: [
        ("512m", 512 << 20), ("512M", 512 << 20), ("512mb", 512 << 20), ("512Mi", 512 << 20), ("512 MiB", 512 << 20),
        ("1.5g", 3 << 29), (".5Gi", 1 << 29), ("64k", 65_536), ("100b", 100), ("500MB", 500_000_000), ("1KB", 1_000),
        ("1e9", 1_000_000_000), ("1.29E+8", 129_000_000), ("0.1KiB", 102), ("9223372036854775807", .max),
    ] as [(String, Int64)])
func sizesAreReadAsDockerAndKubernetesWriteThem(_ text: String, _ bytes: Int64) {
    #expect(SizeText.bytes(text) == bytes)
}

@Test(arguments: [
    "", ".", "m", "1.m", "-1m", "1,5g", "1e", "1e3m", "1e19", "1e-3", "1mm", "1bit", "9000000t", "١m", "inf",
])
func otherTextsAreNoSize(_ text: String) { #expect(SizeText.bytes(text) == nil) }

@Test func coresHaveThousandths() {
    let texts = ["2", "0.5", ".25", "500m", "1500m", "0.0005", "0.5m", "500M", "2 cores"]
    #expect(texts.map(SizeText.millicores) == [2_000, 500, 250, 500, 1_500, nil, nil, nil, nil])
}

@Test func noTextOverflowsOrGivesANegativeSize() {
    var random = SplitMix64(seed: 27)
    let pieces = ["9", "9999999", "0", ".", "e", "e18", "+", "-", "t", "TB", "m", "i", " "]
    for _ in 0..<5_000 {
        let text = (0..<Int.random(in: 1...6, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
            .joined()
        #expect((SizeText.bytes(text) ?? 0) >= 0 && (SizeText.millicores(text) ?? 0) >= 0, "\(text)")
    }
}
