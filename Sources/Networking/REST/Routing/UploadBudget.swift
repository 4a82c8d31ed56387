/// Shares out the bytes of the large bodies in progress, so that nobody can keep those with more rights from uploading.
public struct UploadBudget: Sendable {
    /// The sender of a body.
    public enum Sender: Hashable, Sendable {
        /// The sender is not known yet, because a signature can be checked only with the whole body.
        case stranger(ClientNetwork)
        /// The people of one organisation count as one holder.
        case person(holder: String, isAdmin: Bool, isOperator: Bool)

        public init(_ caller: Caller) {
            self = .person(
                holder: caller.shareholder, isAdmin: caller.isAdmin,
                isOperator: caller.isAdmin || caller.roles.values.contains { $0 >= .operator })
        }

        /// Whether the sender may hold `own` bytes, while all strangers or all people together hold `all`.
        public func mayHold(_ own: Int, of all: Int) -> Bool {
            switch self {
            case .stranger: own <= UploadBudget.shareBytes && all <= 2 * UploadBudget.shareBytes
            case .person(_, let isAdmin, let isOperator):
                (isAdmin || own <= UploadBudget.shareBytes) && all <= UploadBudget.totalBytes / (isOperator ? 1 : 2)
            }
        }

        fileprivate var isStranger: Bool { if case .stranger = self { true } else { false } }
    }

    /// The limit for all people together. Those who are no operators get nothing of its second half.
    public static let totalBytes = 256 << 20
    /// The limit for one sender who is no admin. The largest body fits.
    static let shareBytes = 80 << 20

    private var bySender: [Sender: Int] = [:]
    private var ofStrangers = 0
    private var ofPeople = 0

    public init() {}

    /// Counts bytes that a sender has taken, or given back if negative. Returns whether the sender is within the limits.
    @discardableResult
    public mutating func add(_ bytes: Int, to sender: Sender) -> Bool {
        let own = bySender[sender, default: 0] + bytes
        bySender[sender] = own == 0 ? nil : own
        if sender.isStranger { ofStrangers += bytes } else { ofPeople += bytes }
        return sender.mayHold(own, of: sender.isStranger ? ofStrangers : ofPeople)
    }
}
