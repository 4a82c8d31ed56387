import EtcdAPI
import EtcdClient
import GRPC
import Testing
import TextParsing

@testable import GulpctlCommands

/// Expected texts are what etcdctl 3.5.1 printed for the same answers.
struct MaintenanceTests {
    private let alarms = Etcdserverpb_AlarmResponse.with {
        $0.alarms = [
            .with {
                $0.memberID = 7
                $0.alarm = .nospace
            },
            .with { $0.alarm = .corrupt },
        ]
    }

    @Test func alarmsAreShownInProtobufsTextForm() async {
        var connection = PreparedConnection()
        connection.answers = [alarms]
        #expect(
            await gulpctl("alarm", "list", connection: connection).output
                == "memberID:7 alarm:NOSPACE \nalarm:CORRUPT \n")
        #expect(
            await gulpctl("alarm", "list", "-w", "json", connection: connection).output
                == #"{"alarms":[{"memberID":7,"alarm":1},{"alarm":2}]}"# + "\n")
        #expect(await gulpctl("alarm", "disarm", "-w", "json").output == "{}\n")
    }

    @Test func disarmingNamesEveryAlarm() async {
        var connection = PreparedConnection()
        connection.answers = [alarms]
        await gulpctl("alarm", "disarm", connection: connection)
        let asked = connection.requests.read { $0.compactMap { $0 as? Etcdserverpb_AlarmRequest } }
        #expect(asked.map(\.action) == [.get, .deactivate, .deactivate])
        #expect(asked.map(\.memberID) == [0, 7, 0])
        #expect(asked.map(\.alarm) == [.none, .nospace, .corrupt])
    }

    @Test func aLeaderIsMovedOnlyByTheLeader() async {
        var connection = PreparedConnection()
        let status = Etcdserverpb_StatusResponse.with {
            $0.leader = 0xab
            $0.header.memberID = 0xab
        }
        connection.answers = [status]
        let moved = await gulpctl("move-leader", "cd", connection: connection)
        #expect(moved.output == "Leadership transferred from ab to cd\n" && moved.status == 0)
        connection.answers = [Etcdserverpb_StatusResponse.with { $0.leader = 1 }]
        let none = await gulpctl("move-leader", "cd", "--endpoints", "a:1,b:2", connection: connection)
        #expect(none.errors == "Error: no leader endpoint given at [a:1 b:2]\n" && none.status == 128)
    }

    @Test(
        arguments: [
            ("zz", "invalid syntax"), ("-1", "invalid syntax"), ("", "invalid syntax"), ("+1", "invalid syntax"),
            ("10000000000000000", "value out of range"),
        ])
    func aMembersIdIsReadAsGoDoesIt(text: String, problem: String) async {
        let result = await gulpctl("move-leader", "--", text)
        #expect(
            result.errors == "Error: strconv.ParseUint: parsing \(QuotedBytes.quote(text)): \(problem)\n"
                && result.status == 128)
    }

    @Test func everyEndpointIsDefragmentedAndFailuresAreTold() async {
        let good = await gulpctl("defrag", "--endpoints", "a:1,b:2")
        #expect(
            good.output == "Finished defragmenting etcd member[a:1]\nFinished defragmenting etcd member[b:2]\n"
                && good.status == 0)
        let down = PreparedConnection(error: RPCError(.deadlineExceeded, ""))
        let bad = await gulpctl("defrag", "--endpoints", "a:1", connection: down)
        #expect(bad.errors == "Failed to defragment etcd member[a:1] (context deadline exceeded)\n")
        #expect(bad.status == 1 && bad.output == "")
    }

    @Test func aLoadIsJudgedByItsRateItsSlowestWriteAndItsDeviation() {
        var outcome = WriteLoad.Outcome(times: Array(repeating: 0.01, count: 100), duration: 1)
        let good = PerformanceCheck.verdict(outcome, writesPerSecond: 100)
        #expect(
            good.report == """
                PASS: Throughput is 101 writes/s
                PASS: Slowest request took 0.010000s
                PASS: Stddev is 0.000000s
                PASS

                """)
        outcome.times = [0.1, 0.7]
        outcome.failures = ["no": 2]
        let bad = PerformanceCheck.verdict(outcome, writesPerSecond: 100)
        #expect(
            bad.report == """
                FAIL: too many errors
                FAIL: ERROR(no) -> 2
                FAIL: Throughput too low: 3 writes/s
                Slowest request took too long: 0.700000s
                Stddev too high: 0.300000s
                FAIL

                """)
        #expect(good.hasPassed && !bad.hasPassed)
    }

    @Test func aPaceEndsAfterItsCountAndSpacesItsWrites() throws {
        let counted = WriteLoad.Pace(perSecond: nil, for: nil, count: 2)
        #expect(counted.next() != nil && counted.next() != nil && counted.next() == nil)
        let spaced = WriteLoad.Pace(perSecond: 10, for: .seconds(3600))
        let (first, second) = (try #require(spaced.next()), try #require(spaced.next()))
        #expect(second - first >= .milliseconds(100))
        #expect(WriteLoad.Pace(perSecond: 1, for: .zero).next() == nil)
    }

    @Test func aMetricIsFoundByItsWholeName() {
        let page = "# TYPE a gauge\nab 3\na 1.5e+07\n"
        #expect(MetricsScraper.value(of: "a", in: page) == 15_000_000)
        #expect(MetricsScraper.value(of: "b", in: page) == nil)
    }
}
