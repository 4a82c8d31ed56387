import Deployments
import LaunchModel
import SeededRandom
import Testing

private typealias Entry = DeploymentRetention.Entry

private func entry(_ number: Int, _ organisation: String, _ assembly: String, bytes: Int, hasEnded: Bool = true)
    -> Entry
{
    let id = DeploymentID(organisation: organisation, assembly: assembly, number: number)
    return Entry(id, created: Int64(number), hasEnded: hasEnded, bytes: bytes)
}

private func size(of entries: [Entry]) -> Int { entries.reduce(0) { $0 + $1.bytes } }

@Suite struct DeploymentRetentionTests {
    @Test func theRestKeepsToEveryLimitAndIsTheNewest() {
        for seed in 0..<20 {
            var random = SplitMix64(seed: UInt64(seed))
            let organisations = 1 + random.next(below: 8)
            let assemblies = 1 + random.next(below: 40)
            let largest = seed.isMultiple(of: 2) ? 4_000 : 1 << 20
            var all: [Entry] = []
            for number in 1...1_500 {
                let owner = "o\(random.next(below: organisations))"
                let name = "a\(random.next(below: assemblies))"
                let hasEnded = random.next(below: 20) > 0
                all.append(entry(number, owner, name, bytes: random.next(below: largest), hasEnded: hasEnded))
            }
            let surplus = Set(DeploymentRetention.surplus(among: all))
            let gone = all.filter { surplus.contains($0.id) }
            let kept = all.filter { $0.hasEnded && !surplus.contains($0.id) }
            let goneWhileOpen = gone.filter { !$0.hasEnded }
            #expect(goneWhileOpen.isEmpty)
            #expect(size(of: kept) <= DeploymentLimits.bytesPerCluster)
            #expect(DeploymentRetention.surplus(among: kept).isEmpty)
            for own in Dictionary(grouping: kept, by: \.id.organisation).values {
                #expect(own.count <= DeploymentLimits.keptPerOrganisation)
                #expect(size(of: own) <= DeploymentLimits.bytesPerOrganisation)
            }
            let byAssembly = Dictionary(grouping: kept) { "\($0.id.organisation)/\($0.id.assembly)" }
            for own in byAssembly.values { #expect(own.count <= DeploymentLimits.keptPerAssembly) }
            for lost in gone {
                let oldest = byAssembly["\(lost.id.organisation)/\(lost.id.assembly)"]?.first?.created ?? Int64.max
                #expect(lost.created < oldest, "seed \(seed)")
            }
        }
    }

    @Test func theOrganisationsThatStoreTheMostPayForAFullCluster() {
        var all = [entry(1, "small", "shop", bytes: 1 << 20)]
        for number in 2..<302 { all.append(entry(number, "large\(number % 6)", "a\(number)", bytes: 1 << 20)) }
        let losers = Set(DeploymentRetention.surplus(among: all).map(\.organisation))
        #expect(losers.count == 6)
        #expect(!losers.contains("small"))
    }
}
