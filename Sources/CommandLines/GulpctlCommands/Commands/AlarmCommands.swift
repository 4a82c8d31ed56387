import EtcdAPI

/// `gulpctl alarm …`.
enum AlarmCommands {
    static let command = Command.group("alarm", "Look at alarms and end them", [disarm, list])

    private static let list = Command(
        name: "alarm list", summary: "Print the alarms that are raised", arguments: "",
        details: """
            NOSPACE: a member has used up its quota; the cluster refuses writes, but not deletes and compactions.
            CORRUPT: members differ in what they hold.
            """,
        flags: []
    ) { invocation in
        guard invocation.flags.arguments.isEmpty else {
            throw CommandFailure("alarm list command accepts no arguments", .badArguments)
        }
        let (format, connection) = try invocation.open()
        invocation.console.write(try format.bytes(try await connection.call(.alarm, Etcdserverpb_AlarmRequest())))
    }

    private static let disarm = Command(
        name: "alarm disarm", summary: "End all alarms, and print which they were", arguments: "", flags: []
    ) { invocation in
        guard invocation.flags.arguments.isEmpty else {
            throw CommandFailure("alarm disarm command accepts no arguments", .badArguments)
        }
        let (format, connection) = try invocation.open()
        // The output merges several answers, so it has no header.
        var disarmed = Etcdserverpb_AlarmResponse()
        for alarm in try await connection.call(.alarm, Etcdserverpb_AlarmRequest()).alarms {
            var request = Etcdserverpb_AlarmRequest()
            request.action = .deactivate
            request.memberID = alarm.memberID
            request.alarm = alarm.alarm
            disarmed.alarms += try await connection.call(.alarm, request).alarms
        }
        invocation.console.write(try format.bytes(disarmed))
    }
}
