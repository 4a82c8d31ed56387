import EtcdClient

/// A refusal of a request for `/v2/keys`, with etcd's number and text.
struct KeyError: Error, Equatable {
    enum Code: Int64 {
        case keyNotFound = 100
        case compareFailed = 101
        case notAFile = 102
        case notADirectory = 104
        case keyExists = 105
        case rootIsReadOnly = 107
        case directoryNotEmpty = 108
        case unauthorized = 110
        case emptyPreviousValue = 201
        case invalidTTL = 202
        case invalidIndex = 203
        case invalidField = 209
        case invalidForm = 210
        case refreshWithValue = 211
        case refreshWithoutTTL = 212
        case storeFailed = 300
        case indexCleared = 401
    }

    let code: Code
    let cause: String
    /// The store's revision; 0 if the store was not read.
    let index: Int64

    init(_ code: Code, _ cause: String, index: Int64 = 0) {
        self.code = code
        self.cause = cause
        self.index = index
    }

    static let unauthorized = KeyError(.unauthorized, "Insufficient credentials")

    /// The refusal for any failure, such as that of a v3 call.
    init(_ error: any Error) {
        switch error {
        case let error as KeyError: self = error
        case let error as EtcdError where error.isUnauthorized: self = .unauthorized
        // Clients repeat a request after a 500, which would not help here.
        case let error as EtcdError where error.reason == .requestTooLarge: self.init(.invalidField, error.message)
        case let error as EtcdError: self.init(.storeFailed, error.message)
        default: self.init(.storeFailed, "\(error)")
        }
    }

    var reply: Reply {
        let (status, message) = code.meaning
        let fields: [(String, JSON?)] = [
            ("errorCode", .number(code.rawValue)), ("message", .text(message)),
            ("cause", cause.isEmpty ? nil : .text(cause)), ("index", .number(index)),
        ]
        var reply = Reply(status: status, .object(fields))
        reply.headers.append(("X-Etcd-Index", "\(index)"))
        return reply
    }
}

extension KeyError.Code {
    fileprivate var meaning: (status: Int, message: String) {
        switch self {
        case .keyNotFound: (404, "Key not found")
        case .compareFailed: (412, "Compare failed")
        case .notAFile: (403, "Not a file")
        case .notADirectory: (400, "Not a directory")
        case .keyExists: (412, "Key already exists")
        case .rootIsReadOnly: (400, "Root is read only")
        case .directoryNotEmpty: (403, "Directory not empty")
        case .unauthorized: (401, "The request requires user authentication")
        case .emptyPreviousValue: (400, "PrevValue is Required in POST form")
        case .invalidTTL: (400, "The given TTL in POST form is not a number")
        case .invalidIndex: (400, "The given index in POST form is not a number")
        case .invalidField: (400, "Invalid field")
        case .invalidForm: (400, "Invalid POST form")
        case .refreshWithValue: (400, "Value provided on refresh")
        case .refreshWithoutTTL: (400, "A TTL must be provided on refresh")
        case .storeFailed: (500, "Raft Internal Error")
        case .indexCleared: (400, "The event in requested index is outdated and cleared")
        }
    }
}

extension EtcdError {
    /// Whether a member or a proxy has refused the caller.
    var isUnauthorized: Bool { isAccessRefused || needsNewLogin || code == .permissionDenied }

    var needsNewLogin: Bool { loginReason == .invalidAuthToken || loginReason == .authRevisionOld }
}
