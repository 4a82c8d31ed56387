import LaunchModel

/// Divides instances into the groups that `together` policies want in one place.
///
/// Within one policy, instances with the same index belong together, and indexes wrap around at the smallest count.
/// Policies that share a component join their groups. Instances on one node share its zone and labels too.
struct Groups: Sendable {
    /// One policy's groups, which have consecutive numbers.
    private struct Tie {
        var first: Int
        var period: Int

        func group(of index: Int) -> Int { first + index % period }
    }

    /// The first policy of each component.
    private var ties: [String: Tie] = [:]
    /// For each group of a single policy, the joined group that it is in; nil if no policy `by` is about that.
    private var joined: [Int?] = []
    /// A policy that ties each component.
    private(set) var policies: [String: String] = [:]
    /// The instances that the assembly wants in each group.
    private(set) var members: [Int: [InstanceID]] = [:]

    init(by: String, in specification: AssemblySpecification) {
        let counts = Dictionary(specification.components.map { ($0.name, $0.count) }) { first, _ in first }
        let all = specification.policies?.filter { $0.place?.kind == .together } ?? []
        var parents: [Int] = []
        func root(_ group: Int) -> Int {
            var group = group
            while parents[group] != group { (parents[group], group) = (parents[parents[group]], parents[group]) }
            return group
        }
        // The policies `by` come first, and the lower number wins a join. So a root tells whether one of them applies.
        var names: [String?] = []
        for policy in all.filter({ $0.place?.by == by }) + all.filter({ by != "node" && $0.place?.by == "node" }) {
            // A component that is scaled to 0 must not gather the others in one place.
            let period = policy.components.compactMap { counts[$0] }.filter { $0 > 0 }.min() ?? 1
            let tie = Tie(first: parents.count, period: period)
            parents += tie.first..<tie.first + tie.period
            names += repeatElement(policy.place?.by == by ? policy.name : nil, count: tie.period)
            for component in policy.components {
                guard let count = counts[component], let earlier = ties[component] else {
                    if counts[component] != nil { ties[component] = tie }
                    continue
                }
                for index in 0..<max(0, count) {
                    let (one, other) = (root(tie.group(of: index)), root(earlier.group(of: index)))
                    parents[max(one, other)] = min(one, other)
                }
            }
        }
        joined = parents.indices.map(root).map { names[$0] == nil ? nil : $0 }
        for instance in specification.instances {
            guard let group = group(of: instance) else { continue }
            members[group, default: []].append(instance)
            policies[instance.component] = ties[instance.component].flatMap { names[$0.first] } ?? names[group]
        }
    }

    func group(of instance: InstanceID) -> Int? {
        instance.index < 0 ? nil : ties[instance.component].flatMap { joined[$0.group(of: instance.index)] }
    }
}
