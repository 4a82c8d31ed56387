import EtcdClient
import Foundation

/// `gulpctl check datascale`.
enum DataScaleCheck {
    static let command = Command(
        name: "check datascale", summary: "Find out how much memory a server needs for many keys", arguments: "",
        details: """
            Writes keys and values of 512 bytes each: 10,000 for --load=s, 100,000 for m, 1,000,000 for l and 3,000,000 for xl. The
            first endpoint's /metrics shows its memory before and after. The keys are deleted afterwards.
            """,
        flags: LoadCheck.flags(prefix: "/etcdctl-check-datascale/"), run: run)

    private static func run(_ invocation: Invocation) async throws {
        let (count, clients) =
            switch try LoadCheck.Size(named: invocation.flags.string("load")) {
            case .small: (10_000, 50)
            case .medium: (100_000, 200)
            case .large: (1_000_000, 500)
            case .extraLarge: (3_000_000, 1000)
            }
        let console = invocation.console
        let check = try await LoadCheck(invocation, clients: clients)
        try await check.demandEmptyPrefix(deletion: "etcdctl del --prefix \(check.prefix)")
        let load = WriteLoad(prefix: check.prefix, keyBytes: 512, valueBytes: 512)
        let before = try await residentBytes(invocation, "before")
        console.write(
            "Start data scale check for work load [\(count) key-value pairs, \(load.keyBytes + load.valueBytes) bytes per"
                + " key-value, \(clients) concurrent clients].\n")
        let progress = ProgressMeter(of: count, console)
        let outcome = await progress.shown {
            await load.run(
                check.clients, WriteLoad.Pace(perSecond: nil, for: nil, count: count), progress: progress)
        }
        let after = try await residentBytes(invocation, "after")
        try await check.tidyUp()
        await check.close()
        guard outcome.failures.isEmpty else {
            console.write(outcome.failureLines)
            throw SilentFailure()
        }
        let used = String(format: "%.2f", (after - before) / 1_048_576)
        console.write("PASS: Approximate system memory used : \(used) MB.\n")
    }

    private static func residentBytes(_ invocation: Invocation, _ moment: String) async throws -> Double {
        let endpoint = try Endpoint.list(invocation.options.endpoints)[0]
        do {
            let page = try await MetricsScraper.read(
                endpoint.address, access: try invocation.options.withoutUser.access(invocation.console),
                timeout: invocation.options.commandTimeout)
            if let bytes = MetricsScraper.value(of: "process_resident_memory_bytes", in: page), bytes > 0 {
                return bytes
            }
            invocation.console.write("could not find: process_resident_memory_bytes\n")
        } catch { invocation.console.write("fetch error: \(error)\n") }
        invocation.console.write(
            "FAIL: Could not read process_resident_memory_bytes \(moment) the put operations.\n")
        throw SilentFailure()
    }
}
