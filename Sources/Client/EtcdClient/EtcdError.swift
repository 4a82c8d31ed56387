import GRPC

/// Why a call failed: the code and the text that the server gave, or the client's own.
///
/// Besides this, the client's functions throw only `CancellationError`, when their task is cancelled.
public struct EtcdError: Error, Sendable, Hashable, CustomStringConvertible {
    public typealias Code = GRPCStatus.Code

    /// gRPC's code.
    public var code: Code
    /// etcd's text, letter for letter, if the server refused the call.
    public var message: String
    /// Whether the store may have been changed all the same: the answer was lost, or did not come in time.
    /// False is a promise that nothing was changed.
    public var mayHaveBeenExecuted: Bool
    /// Where the call has failed. It is not part of the error's equality.
    package var origin = RPCError.Origin.server

    public init(_ code: Code, _ message: String, mayHaveBeenExecuted: Bool = false) {
        self.code = code
        self.message = message
        self.mayHaveBeenExecuted = mayHaveBeenExecuted
    }

    package init(_ error: RPCError, mayHaveBeenExecuted: Bool = false) {
        self.init(error.code, error.message, mayHaveBeenExecuted: mayHaveBeenExecuted)
        origin = error.origin
    }

    public var description: String {
        "\(message) (\(code.name)\(mayHaveBeenExecuted ? ", may have been executed" : ""))"
    }

    public static func == (a: Self, b: Self) -> Bool {
        a.code == b.code && a.message == b.message && a.mayHaveBeenExecuted == b.mayHaveBeenExecuted
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(code)
        hasher.combine(message)
    }

    static let clientClosed = EtcdError(.cancelled, "the client is closed")
}

extension RPCError {
    package init(_ error: EtcdError) { self.init(error.code, error.message, origin: error.origin) }
}
