import LaunchRecords
import TOSCAModel

/// A workflow of a template: the order of its tasks. Each host's plan says what a task does there.
public struct Workflow: Record {
    /// One activity or check, for every instance of one host.
    public struct Task: Record {
        /// Unique in the template.
        public var id: String
        /// `Backup.dump of db`.
        public var title: String
        public var host: String
        /// The id of the filter that may skip it.
        public var filter: String?

        public init(id: String, title: String, host: String, filter: String?) {
            (self.id, self.title, self.host, self.filter) = (id, title, host, filter)
        }
    }

    /// A step's filter, or one of its activities.
    public enum Part: Record {
        /// They run at the same time.
        case tasks([Task])
        /// It is skipped if the step has filters, and all of them say so.
        case inline(Body, filters: [String])
    }

    public struct Step: Record {
        public var name: String
        public var parts: [Part]
        public var onSuccess: [String]
        public var onFailure: [String]

        public init(name: String, parts: [Part], onSuccess: [String], onFailure: [String]) {
            (self.name, self.parts, self.onSuccess, self.onFailure) = (name, parts, onSuccess, onFailure)
        }
    }

    public struct Body: Record {
        public var preconditions: [Task] = []
        /// Each step comes after those that lead to it.
        public var steps: [Step] = []

        public init() {}

        /// The hosts that have tasks.
        public var hosts: Set<String> {
            steps.flatMap(\.parts).reduce(into: Set(preconditions.map(\.host))) { hosts, part in
                switch part {
                case .tasks(let tasks): hosts.formUnion(tasks.map(\.host))
                case .inline(let body, _): hosts.formUnion(body.hosts)
                }
            }
        }
    }

    public struct Input: Record {
        struct Rule: Record {
            var kind: Constraint.Operator
            var operand: Term
        }

        public var name: String
        public var type: String?
        public var description: String?
        public var isRequired: Bool
        /// nil if the template does not say.
        public var isSecret: Bool?
        /// The default.
        public var value: Term?
        var primitive: Primitive?
        var rules: [Rule]

        public init(_ input: Topology.WorkflowInput) {
            let declared = input.declared
            (name, type, description) = (declared.name, declared.type, declared.description)
            (isRequired, isSecret, value) = (declared.isRequired, declared.isSecret, declared.value)
            primitive = input.primitive
            rules = input.constraints.map { Rule(kind: $0.kind, operand: $0.operand) }
        }

        /// Reads and checks a given value. The error does not quote it, because it may be secret.
        public func read(_ text: String) throws(EvaluationError) -> Term {
            guard !text.utf8.contains(0) else { throw EvaluationError("the input \(name) must not hold NUL") }
            let type = primitive ?? .string
            var value = type.value(of: text)
            switch (type, type.isScalar ? nil : Term(json: text)) {
            case (.list, .list(let items)?), (.range, .list(let items)?): value = .list(items)
            case (.map, .map(let entries)?): value = .map(entries)
            default: break
            }
            guard let value else {
                throw EvaluationError(
                    "the input \(name) must be \(type.expectation)\(type.isScalar ? "" : ", as JSON")")
            }
            var patterns = Patterns()
            for rule in rules {
                guard let demand = rule.kind.unmetDemand(on: value, rule.operand, as: primitive, &patterns) else {
                    continue
                }
                throw EvaluationError("the input \(name) \(demand.sentence(rule.operand.text))")
            }
            return value
        }
    }

    public var description: String?
    public var inputs: [Input] = []
    public var body = Body()
    /// Why it cannot run here. It has no tasks then.
    public var refusal: String?

    public init() {}
}

/// A filter or a precondition. The values are among the inputs of its script.
public indirect enum Check: Record {
    case all([Check])
    case any([Check])
    case not(Check)
    /// `attribute` and `operand` are the names of two inputs.
    case test(attribute: String, Constraint.Operator, operand: String)

    /// Says what is not met, without the attribute's value; nil if all is.
    func violation(among values: [String: Term], _ patterns: inout Patterns) -> String? {
        switch self {
        case .all(let checks): return checks.compactMap { $0.violation(among: values, &patterns) }.first
        case .any(let checks):
            let reasons = checks.compactMap { $0.violation(among: values, &patterns) }
            return reasons.count == checks.count ? reasons.joined(separator: ", or ") : nil
        case .not(let check):
            return check.violation(among: values, &patterns) == nil ? "the clause under `not` holds" : nil
        case .test(let attribute, let kind, let name):
            let operand = values[name] ?? .null
            let demand = kind.unmetDemand(on: values[attribute] ?? .null, operand, as: nil, &patterns)
            return demand.map { "\(attribute) \($0.sentence(operand.text))" }
        }
    }
}
