/// Holds the bodies that clients have sent in pieces, because a proxy in between takes only small requests.
///
/// A client sends the pieces first, and then the call without a body and with `?upload=ID`. The handler cannot tell
/// the two ways apart.
public protocol UploadStore: Sendable {
    /// Returns one of the caller's uploads. No other call can take it until it is released.
    func takeUpload(_ id: String, of caller: Caller, limitBytes: Int) async throws -> [UInt8]

    /// Deletes a taken upload, or keeps it for another try of the call.
    func releaseUpload(_ id: String, of caller: Caller, keep: Bool) async
}

extension Route {
    static let upload = Parameter.text(
        "upload", "Takes the body from the pieces of PUT /v2/uploads/{id}. Send no body with it.", maxLength: 64)

    /// Whether the route takes JSON beyond the usual limit, which is also that of nginx.
    var takesUpload: Bool { bodySchema != nil && maxBodyBytes > Self.usualBodyBytes }

    /// The handler's parameters, and the one that the table reads itself.
    var allParameters: [any AnyParameter] { parameters + (takesUpload ? [Self.upload] : []) }

    var queryNames: [String] { allParameters.filter { !$0.declaration.isInPath }.map { $0.declaration.name } }
}
