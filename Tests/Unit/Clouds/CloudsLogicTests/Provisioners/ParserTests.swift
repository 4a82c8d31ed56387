import AWSProtocol
import SeededRandom
import Testing

@testable import Provisioners

struct ParserTests {
    static let document = """
        <?xml version="1.0"?>
        <a xmlns="u>" b = 'c'><!-- <b> --><b>x &amp;&#x41;&#66; é<![CDATA[<&>]]></b ><c/></a>
        """

    @Test func aDocumentIsReadAndNoPartOfItIs() {
        let bytes = Array(Self.document.utf8)
        let expected = XMLTree(name: "a", children: [XMLTree(name: "b", text: "x &AB é<&>"), XMLTree(name: "c")])
        #expect(XMLTree.parse(bytes) == expected)
        #expect(bytes.indices.allSatisfy { XMLTree.parse(Array(bytes[..<$0])) == nil })
    }

    @Test func brokenAndExpandingDocumentsAreRefused() {
        let deep = String(repeating: "<a>", count: 100_000) + String(repeating: "</a>", count: 100_000)
        let texts = [
            "<a></b>", "<a/><a/>", "</>", "x<a/>", "<a>&e;</a>", "<a>&#xd800;</a>", "<!DOCTYPE a><a/>", "<a b/>", deep,
        ]
        for text in texts { #expect(XMLTree.parse(Array(text.utf8)) == nil, "\(text.prefix(20))") }
        let merges = (1...40).map { "a\($0): &a\($0) {<<: [*a\($0 - 1), *a\($0 - 1)]}\n" }.joined()
        #expect((try? CloudsFile("a0: &a0 {}\n\(merges)clouds: *a40", path: "")) == nil)
    }

    @Test func mutatedTextsAreReadOrRefused() {
        var random = SplitMix64(seed: 71)
        func mutated(_ text: String?) -> [UInt8] {
            var bytes = Array((text ?? "").utf8)
            for _ in 0...random.next(below: 3) {
                let start = random.next(below: bytes.count)
                let piece = bytes[random.next(below: bytes.count)...].prefix(random.next(below: 6))
                let noise = random.next(below: 8) == 0 ? [UInt8(random.next(below: 256))] : Array(piece)
                bytes.replaceSubrange(start..<min(bytes.count, start + random.next(below: 3)), with: noise)
            }
            return bytes
        }
        func written(_ tree: XMLTree) -> String {
            let text = tree.text.unicodeScalars.map { "&#\($0.value);" }.joined()
            return "<\(tree.name)>\(text)\(tree.children.map(written).joined())</\(tree.name)>"
        }
        let trees = (0..<5000).compactMap { _ in XMLTree.parse(mutated(Self.document)) }
        #expect(trees.count > 100 && trees.allSatisfy { XMLTree.parse(Array(written($0).utf8)) == $0 })
        var read = 0
        for _ in 0..<300 {
            let config = String(decoding: mutated(DiscoveryTests.aws[".aws/config"]), as: UTF8.self)
            let clouds = String(
                decoding: mutated(DiscoveryTests.openStack[".config/openstack/clouds.yaml"]), as: UTF8.self)
            if (try? AWSFile(config, path: "")) != nil { read += 1 }
            if (try? CloudsFile(clouds, path: "")) != nil { read += 1 }
            _ = AccessKey(json: mutated(EC2KeyTests.session("one", until: "13:00")))
            _ = Signer.time(ofHTTPDate: String(decoding: mutated("Sun, 30 Aug 2015 12:36:00 GMT"), as: UTF8.self))
        }
        #expect((100..<600).contains(read))
    }
}
