import Foundation
import LaunchModel
import Operations
import Testing

@testable import MegamCommands

@Test func backupsRunTakesAShortNameIfOnlyOneInstanceFits() throws {
    let all = try ["shop.db.0", "shop.db2.0"].map { name in
        let instance = String(decoding: try JSONEncoder().encode(InstanceID(name)), as: UTF8.self)
        let rest = #""schedule": "", "to": "", "backups": [], "isRunning": false, "warnings": []"#
        return try JSONDecoder().decode(InstanceBackups.self, from: Data(#"{"instance": \#(instance), \#(rest)}"#.utf8))
    }
    #expect(try BackupsRunCommand.parse(["shop"]).name == "shop")
    #expect(try BackupOwner.choose("shop.db", among: all).description == "shop.db.0")
    #expect(try BackupOwner.choose("shop", among: [all[1]]).description == "shop.db2.0")
    let failure = #expect(throws: CommandFailure.self) { try BackupOwner.choose("shop", among: all) }
    #expect(failure?.status == .usage && failure?.text.contains("shop.db2.0") == true)
}
