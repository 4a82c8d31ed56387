import Foundation
import LaunchModel
import TestFiles
import Testing

@testable import StateMachine

extension KeyKind {
    /// A key of the node `n1` and the assembly `shop`.
    fileprivate var example: String {
        let names = [
            "NODE": "n1", "NAME": "shop", "INSTANCE": "shop.web.0", "INSTANCE@TOKEN": "shop.web.0@5",
            "INSTANCE:VOLUME": "shop.web.0:data", "SUBJECT": "shop", "N": "1", "SEQUENCE": "0000000001", "…": "own/a/b",
        ]
        let words = row.pattern.split(separator: "/").map { names[String($0)] ?? $0.lowercased() }
        return "/" + words.joined(separator: "/")
    }
}

@Suite struct KeyTableTests {
    @Test(arguments: KeyKind.allCases) func eachKeyIsOfItsOwnKind(kind: KeyKind) throws {
        #expect(KeyKind.match(kind.example)?.kind == kind)
        #expect(StoreKey(kind.example) != nil)
        #expect(kind.example.hasPrefix(kind.key()))
    }

    @Test(arguments: [
        "", "/megam/", "/megam/nodes", "/megam/nodes/a/b", "/megam/nodes/a b", "/megam/cluster/", "/megam/x/y",
    ])
    func otherKeysAreUnknown(key: String) { #expect(StoreKey(key) == nil) }

    @Test(arguments: KeyKind.allCases) func theRightsOfIdentitiesAreThoseOfTheTable(kind: KeyKind) {
        let key = Array(kind.example.utf8)
        let row = kind.row
        func worker(_ node: AuthName, running: [AuthName] = [], isDoor: Bool = false) -> Rights {
            PlatformRights.worker(node, running: running, trying: [], isDoor: isDoor)
        }
        #expect(PlatformRights.engine.writable.contains(key) && PlatformRights.gateway.writable.contains(key))
        #expect(PlatformRights.analytics.readable.contains(key))
        #expect(PlatformRights.analytics.writable.contains(key) == row.writers.contains(.analytics))
        #expect(!PlatformRights.component(of: "shop").readable.contains(key))

        let own = worker("n1", running: ["shop"], isDoor: true)
        #expect(own.writable.contains(key) == row.writers.contains(.agent))
        #expect(own.readable.contains(key) == (row.workers != .none))
        #expect(!worker("n2", running: ["shop"], isDoor: true).writable.contains(key))
        #expect(worker("n2").readable.contains(key) == (row.workers == .all))
        #expect(worker("n2", running: ["shop"]).readable.contains(key) == [.all, .ofAssembly].contains(row.workers))
        #expect(worker("n2", isDoor: true).readable.contains(key) == [.all, .doors].contains(row.workers))
    }

    @Test func theManualHasARowForEachKey() throws {
        let manual = try String(contentsOfFile: TestFiles.root + "/docs/contributing/data-model.md", encoding: .utf8)
        var values: [String: Substring] = [:]
        for line in manual.split(separator: "\n") where line.hasPrefix("| `/megam/") {
            let cells = line.split(separator: "|")
            values[cells[0].trimmingCharacters(in: CharacterSet(charactersIn: "` "))] = cells[1]
        }
        #expect(values.keys.sorted() == KeyKind.allCases.map(\.row.pattern).sorted())
        for row in KeyKind.allCases.map(\.row) {
            if let record = row.record {
                #expect(values[row.pattern]?.hasPrefix(" `\(record)`") == true, "\(row.pattern)")
            }
        }
    }
}
