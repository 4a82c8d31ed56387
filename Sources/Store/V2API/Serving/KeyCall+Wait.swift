import EtcdAPI
import EtcdClient

/// Serves `wait=true` from a v3 watch.
extension KeyCall {
    /// Sends the headers, and then the first event, or all events for a stream.
    ///
    /// An error after the headers only ends the body. The client then asks again, and gets the error if it lasts.
    func wait() async throws {
        let range = request.isRecursive ? tree.subtree(request.path) : .key(tree.key(of: request.path))
        let header = try await probe(request.path, at: 0).header
        let first = request.waitIndex ?? header.revision + 1
        if first <= header.revision { try await checkHistory(from: first, index: header.revision) }
        let watch = try await caller.watch(range, from: first)
        caller.port.startStream(headers: Reply.headers(of: header))
        while true {
            let answer = try await watch.next()
            if answer.canceled { return }
            for event in tree.events(of: answer.events.map(WatchEvent.init)) {
                // etcd withholds a hidden node's event only if it happens during the wait.
                if event.node.modifiedIndex > header.revision, event.node.path.isHidden(below: request.path) {
                    continue
                }
                caller.port.write(try await cause(of: event).json(nowMilliseconds: wallMilliseconds()).line)
                if !request.isStream { return }
            }
        }
    }

    /// Reads whether a node exists at a revision; 0 is the member's newest.
    private func probe(_ path: NodePath, at revision: Int64) async throws -> GetResponse {
        var options = GetOptions()
        options.isSerializable = true
        options.countOnly = true
        options.revision = revision
        return try await caller.get(.key(tree.key(of: path)), options)
    }

    /// Throws unless the events from an index on can be had, each with the node that it replaced.
    private func checkHistory(from first: Int64, index: Int64) async throws {
        var oldest = index + 1
        do {
            _ = try await probe(request.path, at: max(1, first - 1))
            return
        } catch let error as EtcdError where error.reason == .compacted {
            oldest = try await caller.watch(.key(tree.key(of: request.path)), from: 1).next().compactRevision + 1
        } catch let error as EtcdError where error.reason == .permissionDenied {
            // A component sees no history from before its assembly's launch.
        }
        throw KeyError(.indexCleared, "the requested history has been cleared [\(oldest)/\(first)]", index: index)
    }

    /// Returns the event of the directory that took the awaited node along, or else the event itself.
    private func cause(of event: Event) async throws -> Event {
        guard event.action == .delete, event.node.path == request.path else { return event }
        let revision = event.node.modifiedIndex
        var highest: NodePath?
        do {
            for path in request.path.lineage.dropFirst() {
                guard try await probe(path, at: revision).count == 0, try await probe(path, at: revision - 1).count == 1
                else { break }
                highest = path
            }
        } catch let error as EtcdError where error.reason == .permissionDenied || error.reason == .compacted {
            // The highest directory that the caller can see stands for those above it.
        }
        guard let highest else { return event }
        let answer = try await caller.watch(.key(tree.key(of: highest)), from: revision).next()
        return tree.events(of: answer.events.map(WatchEvent.init)).first ?? event
    }
}
