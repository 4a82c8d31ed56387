import Containers
import Testing

@Suite struct UnreachableRegistryTests {
    @Test(arguments: [
        (
            #"creating build container: initializing source docker://python:3-slim: pinging container registry registry-1.docker.io: "#
                + #"Get "https://registry-1.docker.io/v2/": dial tcp: lookup registry-1.docker.io on 192.0.2.53:53: no such host"#,
            "the registry docker.io cannot be reached (no such host)"
        ),
        (
            #"failed to do request: Head "https://hub.test:5000/v2/a/manifests/1": dial tcp 192.0.2.1:5000: connect: connection refused"#,
            "the registry hub.test:5000 cannot be reached (connection refused)"
        ),
        (
            #"Get "https://hub.test/v2/": proxyconnect tcp: dial tcp 192.0.2.1:3128: i/o timeout"#,
            "the registry hub.test cannot be reached (its proxy: i/o timeout)"
        ),
    ])
    func aFailedConnectionIsNamedFirstAndOnce(message: String, sentence: String) {
        #expect(UnreachableRegistry(engineMessage: message)?.description == sentence)
    }

    @Test(arguments: [
        "", "\"\"", #"Get "": dial tcp"#, "reading manifest 2 in hub.test/a: manifest unknown",
        #"Get "https://hub.test/v2/": x509: certificate signed by unknown authority"#,
        #"building at STEP "ADD https://files.test/v2/a /": Get "https://files.test/v2/a": dial tcp: no such host"#,
        #"(Mirrors also failed: [mirror.test/a: unauthorized]): Get "https://hub.test/v2/": dial tcp: no such host"#,
    ])
    func anotherFailureKeepsItsWords(message: String) {
        #expect(UnreachableRegistry(engineMessage: message) == nil)
    }
}
