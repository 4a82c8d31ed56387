import AssemblyFile
import LaunchModel
import Testing

private func routes(_ text: String, more: String = "ports: {http: auto, sql: 5432}") throws -> [RouteSpecification] {
    let file = "name: a\ncomponents:\n  web:\n    command: a\n    \(more)\n    routes: \(text)\n"
    return try AssemblyFile.read(Array(file.utf8), file: "a.yaml").routes
}

@Test func routesHaveAShortAndALongForm() throws {
    let read = try routes(
        "[Shop.test/, shop.test/api/, {host: b.test, tls: off, redirect: false}, {tcp: 25, port: sql}]")
    #expect(read.map(\.address) == ["shop.test", "shop.test/api", "b.test", "tcp:25"])
    #expect(read[2].tls == .off && read[2].redirects == false && read[3].port == "sql")
    #expect(try routes("shop.test").count == 1)
}

@Test(arguments: [
    ("[https://a.test]", "without a scheme"), ("['*.test']", "is no wildcard"), ("[a.test:80]", "is no host name"),
    ("[a.test/../x]", "is no path"), ("[a.test, A.test/]", "of web already"), ("[{path: a}]", "is no path"),
    ("[{host: a.test, port: x}]", "the ports are http, sql"), ("[{tcp: 1, host: a.test}]", "remove them"),
    ("[{tcp: 70000}]", "between 1 and 65535"), ("[{tcp: 5432, port: sql}]", "cannot both listen"),
    ("['a.*.test']", "is no wildcard"), ("['*.0.0.1']", "is no wildcard"),
    ("[{host: '*.a.test', tls: acme}]", "ACME cannot"),
    ("[{host: a.test, password: short}]", "at least 16"), ("[{host: a.test, password: }]", "at least 16"),
    ("[{host: a.test, user: a}]", "needs a `password`"), ("[{host: a.test, password-hash: x}]", "SALT:SHA256"),
    ("[{host: a.test, allow-from: []}]", "needs 1 to"), ("[{host: a.test, allow-from: }]", "needs 1 to"),
    ("[{host: a.test, allow-from: office}]", "no IP address"), ("[{host: a.test, redirect-to: A.test}]", "to itself"),
    ("[{host: a.test, redirect-to: 'https://b.test'}]", "is no host name"), ("[{tcp: 1, log: true}]", "remove them"),
])
func aWrongRouteIsRefusedAtItsLine(text: String, words: String) {
    let error = #expect(throws: AssemblyFileError.self) { try routes(text) }
    #expect(error?.line == 6 && error?.text.contains(words) == true, "\(error?.text ?? "")")
}

@Test func aPasswordIsStoredAsTheSameHashAtEachReading() throws {
    let text = "[{host: a.test, password: correct horse battery}, {host: b.test, password: correct horse battery}]"
    let read = try routes(text)
    #expect(try read == routes(text) && read[0].password != read[1].password && read[0].password?.user == "admin")
    #expect(!String(decoding: read[0].json, as: UTF8.self).contains("horse"))
}

@Test func aRouteNeedsAPort() {
    #expect(throws: AssemblyFileError.self) { try routes("a.test", more: "count: 1") }
}
