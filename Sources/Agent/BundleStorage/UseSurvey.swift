import AgentClient
import Bundles
import EtcdClient
import LaunchModel
import LocalNode
import Trust

/// Finds out which bundles and images the stored revisions of one cluster name.
struct UseSurvey {
    let client: EtcdClient
    let cluster: String

    /// Returns the store's revision; nil if the store is empty or another cluster's, and so says nothing about our bundles.
    func ownRevision() async throws -> Int64? {
        let read = try await client.get(.key(Keys.cluster))
        return try read.first.map { try ClusterIdentity(json: $0.value).id } == cluster ? read.header.revision : nil
    }

    /// Returns the digests that some revision names, also through a `PartList`; nil if the store is not the cluster's.
    func used(among held: Set<String>, fetchingListsBy fetcher: BundleFetcher) async throws -> Set<String>? {
        guard let revision = try await ownRevision() else { return nil }
        var unseen = held
        // An upgrade's packages and the builder's image stay while the cluster states them.
        unseen.subtract(Self.digests(in: try await client.get(.key(Keys.rollout)).first?.value ?? []))
        unseen.subtract(try await client.get(.prefix(Keys.builders)).kvs.flatMap { Self.digests(in: $0.value) })
        var lists: Set<FileBundle> = []
        let areOpen = try await readSpecifications(at: revision) { value in
            lists.formUnion(Self.bundles(in: value).filter(PartList.mayBe))
            // A search of the text also finds digests in records that this release cannot decode.
            for word in value.split(whereSeparator: { !BundleStore.isDigit($0) }) where word.count == 64 {
                unseen.remove(String(decoding: word, as: UTF8.self))
            }
            return !unseen.isEmpty
        }
        // A sealed record that cannot be decrypted may name any bundle.
        guard areOpen else { return held }
        for list in lists where !unseen.isEmpty {
            // The list stays in the bundle store, so it is fetched once, and outlasts its other holders.
            if let packed = try? await fetcher.obtain(list.digest) {
                unseen.subtract(try await blocking { try PartList.digests(in: packed) })
            } else if try await !isLost(list) {
                // The list still exists but cannot be fetched now. It may name any bundle, so all of them count as used.
                return held
            }
        }
        return held.subtracting(unseen)
    }

    /// Returns the digests of all bundles that a revision names itself, without the parts of lists.
    func named() async throws -> Set<String> {
        var named: Set<String> = []
        guard let revision = try await ownRevision(),
            try await readSpecifications(
                at: revision,
                wantsMore: {
                    named.formUnion(Self.digests(in: $0))
                    return true
                })
        else { throw AgentError("the store is another cluster's, or a record in it does not open") }
        return named
    }

    /// Whether every holder says that it has no copy of the list. The survey skips a lost list, which would otherwise keep
    /// all bundles from being deleted for ever.
    private func isLost(_ list: FileBundle) async throws -> Bool {
        for peer in try await Peer.recordedHolders(in: client) {
            let hasCopy = try? await PeerConnection.open(to: peer, as: client) { try await $0.verify(list.digest) }
            if hasCopy != false { return false }
        }
        return true
    }

    private static func digests(in json: [UInt8]) -> [String] { bundles(in: json).map(\.digest) }

    /// Finds each ``FileBundle`` in the JSON of a record, whose keys are sorted.
    private static func bundles(in json: [UInt8]) -> [FileBundle] {
        let words = json.split(separator: UInt8(ascii: "\""))
        return words.indices.dropLast(4).compactMap { index -> FileBundle? in
            guard words[index].elementsEqual("bytes".utf8), words[index + 2].elementsEqual("digest".utf8) else {
                return nil
            }
            // The size stands between a colon and a comma.
            let bytes = Int64(String(decoding: words[index + 1].dropFirst().dropLast(), as: UTF8.self))
            let digest = String(decoding: words[index + 4], as: UTF8.self)
            return BundleStore.isDigest(digest) ? FileBundle(digest: digest, bytes: bytes ?? 0) : nil
        }
    }

    /// Returns the images that some revision names; nil if the store is not the cluster's, or a record does not open.
    func neededImages() async throws -> ImageNeeds? {
        guard let revision = try await ownRevision() else { return nil }
        var needs = ImageNeeds()
        for stored in try await client.get(.prefix(Keys.builders)).kvs {
            needs.add(try BuilderImage(json: stored.value))
        }
        let areOpen = try await readSpecifications(at: revision) { value in
            needs.add(specification: value)
            return true
        }
        return areOpen ? needs : nil
    }

    /// Passes on each stored specification, revision and rehearsed revision while `wantsMore` returns true. Returns false at a sealed one.
    private func readSpecifications(at revision: Int64, wantsMore: ([UInt8]) -> Bool) async throws -> Bool {
        var options = GetOptions()
        options.revision = revision
        for prefix in [Keys.assemblies, Keys.trialRevisions] {
            let pages = client.pages(of: .prefix(prefix), size: 10_000, revision: revision, keysOnly: true)
            for try await page in pages {
                for key in page.kvs.map(\.key) {
                    switch StoreKey(key: key) {
                    case .specification, .revision, .other(.trialRevision): break
                    default: continue
                    }
                    let record = try await client.get(.key(key), options: options).first
                    guard record?.isSealed != true else { return false }
                    guard wantsMore(record?.value ?? []) else { return true }
                }
            }
        }
        return true
    }
}
