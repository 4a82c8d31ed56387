import EtcdAPI

/// The part of a format that shows alarms and a change of leader.
protocol MaintenanceFormat: Sendable {
    func bytes(_ response: Etcdserverpb_AlarmResponse) throws(CommandFailure) -> [UInt8]
    func bytes(
        _ response: Etcdserverpb_MoveLeaderResponse, from leader: UInt64, to target: UInt64
    ) throws(CommandFailure) -> [UInt8]
}

extension Etcdserverpb_AlarmType {
    /// `NOSPACE` or `CORRUPT`; one that a newer server made up is its number.
    var name: String {
        switch self {
        case .none: "NONE"
        case .nospace: "NOSPACE"
        case .corrupt: "CORRUPT"
        case .UNRECOGNIZED(let number): "\(number)"
        }
    }
}

extension SimpleFormat {
    func bytes(_ response: Etcdserverpb_AlarmResponse) -> [UInt8] {
        response.alarms.flatMap { alarm in
            // Protobuf's text form, in which a field at its default is left out.
            let member = alarm.memberID == 0 ? "" : "memberID:\(alarm.memberID) "
            let kind = alarm.alarm == .none ? "" : "alarm:\(alarm.alarm.name) "
            return Array("\(member)\(kind)\n".utf8)
        }
    }

    func bytes(_ response: Etcdserverpb_MoveLeaderResponse, from leader: UInt64, to target: UInt64) -> [UInt8] {
        Array("Leadership transferred from \(String(leader, radix: 16)) to \(String(target, radix: 16))\n".utf8)
    }
}

extension FieldsFormat {
    func bytes(_ response: Etcdserverpb_AlarmResponse) -> [UInt8] {
        var lines = response.hasHeader ? FieldLines(response.header) : FieldLines()
        for alarm in response.alarms {
            lines.add("MemberID", alarm.memberID)
            lines.add("AlarmType", alarm.alarm.name)
            lines.addEmptyLine()
        }
        return lines.bytes
    }

    func bytes(
        _ response: Etcdserverpb_MoveLeaderResponse, from leader: UInt64, to target: UInt64
    ) throws(CommandFailure) -> [UInt8] {
        throw CommandFailure("fields not supported as output format", .badFeature)
    }
}

extension JSONFormat {
    func bytes(_ response: Etcdserverpb_AlarmResponse) -> [UInt8] {
        var object = JSONObject()
        if response.hasHeader { object.add("header", response.header.json) }
        let alarms = response.alarms.map { alarm in
            var object = JSONObject()
            object.add("memberID", alarm.memberID)
            object.add("alarm", alarm.alarm.rawValue)
            return object.text
        }
        if !alarms.isEmpty { object.add("alarms", JSONObject.array(alarms)) }
        return object.line
    }

    func bytes(_ response: Etcdserverpb_MoveLeaderResponse, from leader: UInt64, to target: UInt64) -> [UInt8] {
        var object = JSONObject()
        if response.hasHeader { object.add("header", response.header.json) }
        return object.line
    }
}

extension ProtobufFormat {
    func bytes(_ response: Etcdserverpb_AlarmResponse) throws(CommandFailure) -> [UInt8] {
        try encode(response)
    }
    func bytes(
        _ response: Etcdserverpb_MoveLeaderResponse, from leader: UInt64, to target: UInt64
    ) throws(CommandFailure) -> [UInt8] { try encode(response) }
}

extension TableFormat {
    func bytes(_ response: Etcdserverpb_AlarmResponse) throws(CommandFailure) -> [UInt8] { throw Self.refusal }
    func bytes(
        _ response: Etcdserverpb_MoveLeaderResponse, from leader: UInt64, to target: UInt64
    ) throws(CommandFailure) -> [UInt8] { throw Self.refusal }
}
