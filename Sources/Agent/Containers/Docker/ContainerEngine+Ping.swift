extension ContainerEngine {
    /// Throws unless the engine answers within five seconds.
    package func ping() async throws { try await send(Request(path: "/_ping", patience: .seconds(5))) }
}
