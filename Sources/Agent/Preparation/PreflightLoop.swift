import AgentCore
import EtcdClient
import LaunchModel
import LocalNode
import RunModel

/// Feeds the store's orders to the `PreflightPlan`, and performs its effects.
actor PreflightLoop {
    private enum Message: Sendable {
        case news(Registrar.News)
        case plan(PreflightPlan.Event)
    }

    private let context: NodeContext
    private let checks: PreflightChecks
    private let inbox = AsyncInbox<Message>()
    private var plan = PreflightPlan()
    private var registration: Registration?
    private var attempts: [Int: Task<Void, Never>] = [:]
    private var alarm: Task<Void, Never>?

    init(_ checks: PreflightChecks) {
        context = checks.context
        self.checks = checks
    }

    nonisolated func receive(_ news: Registrar.News) { inbox.post(.news(news)) }

    /// Handles messages until the task is cancelled.
    func run() async {
        for await messages in inbox.batches() {
            for effect in plan.handle(messages.flatMap { events(of: $0) }, .now) { perform(effect) }
            setAlarm()
        }
        alarm?.cancel()
        for task in attempts.values { task.cancel() }
        for task in attempts.values { await task.value }
    }

    private func events(of message: Message) -> [PreflightPlan.Event] {
        switch message {
        case .plan(let event):
            if case .ended(let attempt, _) = event { attempts[attempt] = nil }
            return [event]
        case .news(.registered(let registration, _, _)):
            self.registration = registration
            return []
        case .news(.unregistered):
            registration = nil
            return [.orders([:])]
        case .news(.preflights(let keys, areAll: true)): return [.orders(keys.compactMapValues { order(in: $0) })]
        case .news(.preflights(let keys, areAll: false)): return keys.map { .changed($0.key, order(in: $0.value)) }
        case .news: return []
        }
    }

    /// An unreadable order gets no answer, and the engine's deadline ends it.
    private func order(in kv: KeyValue?) -> PreflightPlan.Order? {
        guard let kv else { return nil }
        do throws(RecordError) {
            return try .init(Preflight(json: kv.value), createRevision: kv.createRevision, modRevision: kv.modRevision)
        } catch {
            context.logger.warning("cannot read a preflight", metadata: ["key": "\(kv.keyText)", "error": "\(error)"])
            return nil
        }
    }

    private func perform(_ effect: PreflightPlan.Effect) {
        switch effect {
        case .begin(let attempt, let instance, let preflight):
            attempts[attempt] = Task { [checks, inbox] in
                let failure = await checks.failure(of: preflight, for: instance) {
                    inbox.post(.plan(.step(attempt: attempt, $0)))
                }
                inbox.post(.plan(.ended(attempt: attempt, failure)))
            }
        case .cancel(let attempt): attempts[attempt]?.cancel()
        case .write(let instance, let preflight, let modRevision):
            guard let registration else { return }
            let key = Preflight.ID(instance, on: context.configuration.nodeName).key
            let transaction = registration.condition.and([.modRevision(.key(key), .equal, modRevision)])
                .then(.put(key, preflight.json))
            // The plan repeats a write that the watch does not show, so the outcome does not matter here.
            Task { [client = context.client] in _ = try? await client.commit(transaction, mayRepeat: true) }
        }
    }

    private func setAlarm() {
        alarm?.cancel()
        guard let moment = plan.nextWake else { return }
        let pause = max(.milliseconds(1), moment - BootTime.now)
        alarm = Task { [inbox] in
            guard (try? await Task.sleep(for: pause, clock: .continuous)) != nil else { return }
            inbox.post(.plan(.tick))
        }
    }
}
