import NIOHTTP1
import SeededRandom
import Testing
import WebClient

@testable import Analytics

private let protobuf: HTTPHeaders = ["Content-Type": "application/x-protobuf"]

private func receiver(_ signal: Signal, endpoint: String? = nil, _ variables: [String: String]) throws -> Receiver {
    let environment = Dictionary(uniqueKeysWithValues: variables.map { ("OTEL_EXPORTER_OTLP_" + $0.key, $0.value) })
    return try Receiver(signal, endpoint: endpoint, environment: environment)
}

@Suite struct ProtocolTests {
    @Test func retryAfterIsSecondsOrADateAndHasALimit() {
        let pauses: [String: Duration?] = [
            "7": .seconds(7), "Thu, 01 Jan 1970 00:02:00 GMT": .seconds(60), "999999": .seconds(900), "-1": .zero,
            "soon": nil,
        ]
        for (text, pause) in pauses {
            let outcome = Outcome(status: 429, headers: ["Retry-After": text], body: [], now: 60_000)
            #expect(outcome.kind == .unavailable(retryAfter: pause), "\(text)")
        }
    }

    @Test func pausesDoubleWithJitterAndObeyTheReceiver() {
        var plan = SendPlan()
        func pause(_ retryAfter: Duration?, jitter: Double) -> SendPlan.Verdict {
            plan.judge(.unavailable(retryAfter: retryAfter), count: 1, size: 1, jitter: jitter)
        }
        #expect(pause(nil, jitter: 0) == .retry(after: .milliseconds(500)))
        #expect(pause(.zero, jitter: 1) == .retry(after: .seconds(2)))
        #expect(pause(.seconds(90), jitter: 1) == .retry(after: .seconds(90)))
    }

    @Test func answersAreRead() {
        let partial = Outcome(status: 200, headers: protobuf, body: [10, 6, 8, 3, 18, 2, 110, 111], now: 0)
        #expect(partial == Outcome(kind: .accepted(rejected: 3), status: 200, message: "no"))
        let status = Outcome(status: 400, headers: protobuf, body: [8, 3, 18, 2, 110, 111], now: 0)
        #expect(status == Outcome(kind: .badData, status: 400, message: "no"))
        #expect(Outcome(status: 204, headers: [:], body: [], now: 0).kind == .accepted(rejected: 0))
        #expect(Outcome(status: 200, headers: ["Content-Type": "text/html"], body: [], now: 0).kind == .refused)
    }

    @Test func noAnswerTurnsASuccessIntoAFailure() {
        var random = SplitMix64(seed: 1)
        let likely: [UInt8] = [0, 1, 2, 8, 9, 10, 13, 18, 0x7F, 0x80, 0xFF, 0xFF]
        for _ in 0..<5_000 {
            let body = (0..<random.next(below: 24)).map { _ in likely[random.next(below: likely.count)] }
            let kind = Outcome(status: 200, headers: protobuf, body: body, now: 0).kind
            if case .accepted(0...) = kind { continue }
            Issue.record("\(body) gives \(kind)")
        }
    }

    @Test func aSignalsOwnVariableWinsAndItsURLIsUsedAsItIs() throws {
        let variables = [
            "ENDPOINT": "http://a:4318/base/", "METRICS_ENDPOINT": "http://b/in?key=k", "LOGS_ENDPOINT": "",
            "HEADERS": " Authorization = Basic%20YQ== ,x-a=1", "METRICS_HEADERS": "x-b=2", "LOGS_COMPRESSION": "None",
        ]
        let (logs, metrics) = (try receiver(.logs, variables), try receiver(.metrics, variables))
        #expect("\(logs.url)" == "http://a:4318/base/v1/logs" && !logs.compresses)
        #expect("\(metrics.url)" == "http://b/in?key=k" && metrics.shownURL == "http://b/in" && metrics.compresses)
        #expect(try logs.currentHeaders().values == ["authorization": "Basic YQ==", "x-a": "1"])
        #expect(try metrics.currentHeaders().values == ["x-b": "2"])
        #expect(try receiver(.metrics, endpoint: "http://c", variables).shownURL == "http://c/v1/metrics")
    }

    @Test(arguments: [
        ("ENDPOINT", "http://ann:hunter2@a"), ("ENDPOINT", "hunter2"), ("HEADERS", "hunter2"),
        ("HEADERS", "a=hunter2%0D%0Ab: c"), ("HEADERS", "Basic hunter2=="), ("HEADERS", "a=hunter2%"),
        ("HEADERS", "Host=hunter2"), ("PROTOCOL", "grpc"), ("TIMEOUT", "10s"), ("COMPRESSION", "zstd"),
    ])
    func aBadSettingIsNamedWithoutItsSecret(name: String, value: String) {
        let error = #expect(throws: SettingError.self) {
            try receiver(.logs, ["ENDPOINT": "http://a"].merging([name: value]) { $1 })
        }
        let text = error?.description ?? ""
        #expect(text.contains("OTLP_\(name)") && !text.contains("hunter2"))
    }

    @Test func aFileOfHeadersIsReadAndItsValuesAreHidden() throws {
        var headers = RequestHeaders()
        try headers.add(lines: "# ours\r\nAuthorization: Bearer a:b-cd\r\n\r\nX-Scope-OrgID:1\n", of: "file")
        #expect(headers.values == ["authorization": "Bearer a:b-cd", "x-scope-orgid": "1"])
        #expect(headers.hide(in: "1 bad token: a:b-cd") == "1 bad token: (secret)")
        let error = #expect(throws: SettingError.self) { try headers.add(lines: "\nhunter2", of: "file") }
        #expect(error?.description == "line 2 of file: write NAME: VALUE")
    }
}
