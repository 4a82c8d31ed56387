import Foundation
import FuzzTargets
import Testing

/// The corpus of each target, and a fixed number of its mutations. The shard `unit` runs forty times as many as the gate.
@Suite(.serialized) struct FuzzTests {
    private static let corpus = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "Corpus")
    private static let seed =
        ProcessInfo.processInfo.environment["FUZZ_SEED"].flatMap { UInt64($0) } ?? UInt64.random(in: 0...UInt64.max)
    private static let isLong: Bool = ProcessInfo.processInfo.environment["GULP_LONG"] == "1"

    /// Keeps the input that is being run in a file: after a trap it is all that is left.
    private struct Evidence {
        let path: String
        private let file: CInt

        init(_ target: FuzzTarget) throws {
            path = NSTemporaryDirectory() + "fuzz-\(target)-\(getpid())"
            file = open(path, O_RDWR | O_CREAT | O_TRUNC, 0o600)
            try #require(file >= 0, "cannot write \(path)")
        }

        func keep(_ input: [UInt8]) {
            _ = ftruncate(file, off_t(input.count))
            _ = input.withUnsafeBytes { pwrite(file, $0.baseAddress, $0.count, 0) }
        }

        func remove() {
            close(file)
            unlink(path)
        }
    }

    @Test(arguments: FuzzTarget.all) func nothingIsFoundNearTheCorpus(_ target: FuzzTarget) throws {
        let directory = Self.corpus.appending(path: target.name)
        let names = try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
        let corpus = try names.map { Array(try Data(contentsOf: directory.appending(path: $0))) }
        try #require(!corpus.isEmpty, "\(target) has no corpus")

        let evidence = try Evidence(target)
        print("fuzz \(target): FUZZ_SEED=\(Self.seed), input in \(evidence.path)")
        func run(_ input: [UInt8], _ name: @autoclosure () -> String) -> Bool {
            evidence.keep(input)
            do {
                try target.run(input)
                return true
            } catch {
                Issue.record("\(target), \(name()): \(error); the input is left in \(evidence.path)")
                return false
            }
        }
        for (name, input) in zip(names, corpus) {
            guard run(input, name) else { return }
        }
        var mutation = Mutation(seed: Self.seed)
        let count: Int = Self.isLong ? target.mutations * 10 : target.mutations / 4
        for number in 1...count {
            guard run(mutation.input(from: corpus), "mutation \(number) of seed \(Self.seed)") else { return }
        }
        print("fuzz \(target): \(corpus.count) inputs and \(count) mutations, nothing found")
        evidence.remove()
    }
}
