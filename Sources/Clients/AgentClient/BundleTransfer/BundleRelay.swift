import AgentAPI
import Bundles
import EtcdClient
import Foundation
import LaunchRecords

/// Carries a bundle to the agents through a middleman, for a sender that cannot reach them.
///
/// The middleman keeps nothing between two steps, so each may go through another gateway. The sender sends each piece
/// once, and the middleman copies it to the agents. They check the order of the pieces and the digest.
public enum BundleRelay {
    /// A piece for some nodes. Without data, it asks which nodes have the bundle and which should get it.
    public struct Step: Codable, Sendable {
        var bundle: FileBundle
        /// The receivers of the data; without data, the nodes to leave out.
        var nodes: [String]
        /// A random number that tells uploads apart.
        var upload = 0
        var offset = 0
        var data: Data?
        /// Asks only which of these parts of the bundle the nodes have. A gateway of release 0.5 refuses this field.
        var parts: [String]?

        /// The field that is wrong, and why; nil if the step is sound.
        public var complaint: (field: String, text: String)? {
            if !Self.isDigest(bundle.digest) { return ("bundle.digest", "must be 64 hexadecimal digits") }
            if !(1...BundleLimits.packedBytes).contains(Int(bundle.bytes)) {
                return ("bundle.bytes", "must be from 1 to \(BundleLimits.packedBytes)")
            }
            if parts?.count ?? 0 > PartList.mostParts { return ("parts", "must be at most \(PartList.mostParts)") }
            if parts?.allSatisfy(Self.isDigest) == false { return ("parts", "must each be 64 hexadecimal digits") }
            guard let data else { return nil }
            if nodes.count > BundleTransfer.copies { return ("nodes", "must be at most \(BundleTransfer.copies)") }
            return offset >= 0 && offset <= Int(bundle.bytes) - data.count
                ? nil : ("offset", "must leave the data inside the bundle")
        }

        private static func isDigest(_ text: String) -> Bool {
            text.utf8.count == 64 && text.utf8.allSatisfy { "0123456789abcdef".utf8.contains($0) }
        }
    }

    /// The nodes after a step.
    public struct Outcome: Codable, Sendable {
        var liveNodes: Int
        /// These have an intact copy.
        var holders: [String] = []
        /// These wait for the next piece.
        var receivers: [String] = []
        var failures: [String: String] = [:]
        /// The step's `parts` that need not be sent; nil if a node is too old for parts.
        package var keptParts: [String]?
    }

    /// The most data in a step. Release 0.2 sends this much.
    public static let pieceBytes = 4 << 20
    /// The data that a step is given. In base64 it stays below 1 MiB, which is all that nginx takes by default.
    private static let sentPieceBytes = 704 << 10

    /// Sends a bundle as ``BundleUpload`` does, and returns a warning if it has too few copies.
    ///
    /// - Parameter relay: has ``perform(_:in:)`` called near the agents.
    public static func send(_ packed: PackedBundle, through relay: (Step) async throws -> Outcome) async throws
        -> String?
    {
        var warning: String?
        if !packed.parts.isEmpty {
            let survey = try await relay(Step(packed.bundle, askingFor: packed.parts.map(\.bundle.digest)))
            guard let kept = survey.keptParts.map({ Set($0) }) else { throw BundleUpload.tooOldForParts }
            for part in packed.parts where !kept.contains(part.bundle.digest) {
                warning = try await sendAlone(part.open(), through: relay) ?? warning
            }
        }
        return try await sendAlone(packed, through: relay) ?? warning
    }

    private static func sendAlone(_ packed: PackedBundle, through relay: (Step) async throws -> Outcome) async throws
        -> String?
    {
        let size = Int(packed.bundle.bytes)
        var attempts: [String: Int] = [:]
        var failures: [String: String] = [:]
        while true {
            // A node refuses a piece that it gets twice, which happens when an answer is lost. So a node is left out only
            // after its second attempt.
            let spent = failures.keys.filter { attempts[$0, default: 0] >= 2 }
            let survey = try await relay(Step(bundle: packed.bundle, nodes: spent))
            failures.merge(survey.failures) { $1 }
            var receivers = survey.receivers.filter { attempts[$0, default: 0] < 2 }
            if receivers.isEmpty {
                return try BundleUpload.warning(
                    copies: survey.holders.count, peers: survey.liveNodes,
                    failures: failures.map { "\($0.key): \($0.value)" })
            }
            for node in receivers { (attempts[node], failures[node]) = (attempts[node, default: 0] + 1, nil) }
            let upload = Int.random(in: 0..<1 << 53)
            for start in stride(from: 0, to: size, by: sentPieceBytes) where !receivers.isEmpty {
                let data = Data(try packed.file.read(start..<min(size, start + sentPieceBytes)))
                let outcome = try await relay(
                    Step(bundle: packed.bundle, nodes: receivers, upload: upload, offset: start, data: data))
                receivers = outcome.receivers
                failures.merge(outcome.failures) { $1 }
            }
        }
    }

    /// Carries out a step on the middleman, which calls the agents. The caller must have checked ``Step/complaint``.
    public static func perform(_ step: Step, in client: EtcdClient) async throws -> Outcome {
        let peers = try await Peer.holders(in: client).ranked(for: step.bundle.digest)
        var outcome = Outcome(liveNodes: peers.count)
        if let parts = step.parts {
            let upload = BundleUpload(client)
            if try await upload.takesParts() { outcome.keptParts = try await upload.kept(among: parts).sorted() }
            return outcome
        }
        for peer in peers where step.nodes.contains(peer.name) == (step.data != nil) {
            if outcome.holders.count + outcome.receivers.count == BundleTransfer.copies { break }
            do {
                let isWhole = try await PeerConnection.open(to: peer, as: client) { try await perform(step, on: $0) }
                if isWhole { outcome.holders.append(peer.name) } else { outcome.receivers.append(peer.name) }
            } catch { outcome.failures[peer.name] = "\(error)" }
        }
        return outcome
    }

    /// Whether each of the bundles is on some live node.
    public static func hasArrived(_ bundles: [FileBundle], in client: EtcdClient) async throws -> Bool {
        try await firstMissing(of: bundles, in: client) == nil
    }

    /// Returns a bundle that no live node has with this digest and size.
    public static func firstMissing(of bundles: [FileBundle], in client: EtcdClient) async throws -> FileBundle? {
        for bundle in bundles where try await !isHeld(bundle, in: client) { return bundle }
        return nil
    }

    private static func isHeld(_ bundle: FileBundle, in client: EtcdClient) async throws -> Bool {
        for peer in try await Peer.holders(in: client).ranked(for: bundle.digest) {
            let size = try? await PeerConnection.open(to: peer, as: client) {
                try await $0.read(bundle.digest, at: 0).total
            }
            if size == bundle.bytes { return true }
        }
        return false
    }

    /// Returns whether the agent has the whole bundle afterwards.
    private static func perform(_ step: Step, on connection: PeerConnection) async throws -> Bool {
        guard let data = step.data else { return try await connection.verify(step.bundle.digest) }
        var chunk = Megam_FileChunk()
        (chunk.digest, chunk.total) = (step.bundle.digest, step.bundle.bytes)
        chunk.upload = UInt64(truncatingIfNeeded: step.upload)
        for start in stride(from: 0, to: data.count, by: OpenFile.chunkBytes) {
            chunk.offset = Int64(step.offset + start)
            chunk.data = data.dropFirst(start).prefix(OpenFile.chunkBytes)
            if try await connection.write(chunk).digests == [chunk.digest] { return true }
        }
        return false
    }
}

extension BundleRelay.Step {
    /// Asks which parts of a `PartList` the nodes have.
    package init(_ list: FileBundle, askingFor parts: [String]) { self.init(bundle: list, nodes: [], parts: parts) }
}
