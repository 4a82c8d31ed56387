import EtcdClient
import Sealing
import Trust

/// Tells a worker which of its bundles are still needed.
extension TrustAuthority {
    /// `LaunchModel` defines the keys below this: `NAME/spec` and `NAME/revisions/N`.
    private static let assemblies = "/megam/assemblies/"

    func usedBundles(_ call: UsedBundlesCall) async throws -> Set<String> {
        let current = try await current()
        var keys = ScopeKeys()
        keys.add(.assembly, from: current.keyring.sealingKeys)
        var options = GetOptions()
        options.revision = current.revision
        var unseen = call.digests
        let pages = store.pages(of: .prefix(Self.assemblies), size: 10_000, revision: current.revision, keysOnly: true)
        for try await page in pages {
            for key in page.kvs.map(\.key) where Self.isRevision(key) {
                let stored = try await store.getAsStored(.key(key), options: options).first?.value ?? []
                // A record that does not open may name any bundle.
                guard let value = Self.open(stored, of: key, by: keys) else { return call.digests }
                // A search of the text also finds digests in records that this release cannot decode.
                for word in value.split(whereSeparator: { !Self.isHexDigit($0) }) where word.count == 64 {
                    unseen.remove(String(decoding: word, as: UTF8.self))
                }
                if unseen.isEmpty { return call.digests }
            }
        }
        return call.digests.subtracting(unseen)
    }

    private static func isRevision(_ key: [UInt8]) -> Bool {
        let parts = key.dropFirst(assemblies.utf8.count).split(separator: UInt8(ascii: "/"))
        return parts.count >= 2 && ["spec", "revisions"].contains { parts[1].elementsEqual($0.utf8) }
    }

    private static func open(_ stored: [UInt8], of key: [UInt8], by keys: ScopeKeys) -> [UInt8]? {
        guard SealedValue.isMarked(stored) else { return stored }
        guard let sealed = SealedValue(stored), let scope = Scope(key: key),
            let scopeKey = keys.key(of: scope, id: sealed.keyID)
        else { return nil }
        return sealed.open(named: key, by: scopeKey)
    }

    private static func isHexDigit(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) || (UInt8(ascii: "a")...UInt8(ascii: "f")).contains(byte)
    }
}
