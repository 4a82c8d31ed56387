import EtcdClient
import LaunchModel
import LocalNode

/// Reads the settings and the other nodes from the store.
struct NetworkFollower: Sendable {
    let context: NodeContext

    /// Goes on through any outage until the task is cancelled. It follows the nodes only while a feature is on.
    ///
    /// - Parameter change: gets a function that brings the state up to date.
    func run(change: ((inout NetworkState) -> Void) -> Void) async {
        try? await StoreFollower(context.client, of: "the network", logger: context.logger).run { read in
            let stored = try await read.keys(in: .key(Keys.network)).first
            // Settings of a later release may be unreadable, and must not open the node.
            let settings = try stored.map { try NetworkSettings(json: $0.value) } ?? NetworkSettings()
            let isOff = settings == NetworkSettings()
            let nodes = isOff ? [] : try await read.keys(in: .prefix(Keys.nodes))
            change { state in
                (state.settings, state.nodes) = (settings, [:])
                for node in nodes { apply(node, to: &state) }
            }
            return [.key(Keys.network)] + (isOff ? [] : [.prefix(Keys.nodes)])
        } events: { events in
            if events.contains(where: { $0.kv.keyText == Keys.network }) { throw StoreFollower.Signal.readAgain }
            change { state in
                for event in events { apply(event.kv, to: &state) }
            }
        }
    }

    /// A deleted key has no value, and a record that cannot be read counts as deleted.
    private func apply(_ stored: KeyValue, to state: inout NetworkState) {
        guard case .node(let name) = StoreKey(key: stored.key), name != context.configuration.nodeName else { return }
        state.nodes[name] = (try? NodeRecord(json: stored.value)).map(NetworkState.Node.init)
    }
}
