import Foundation

// Judges a history that clients of real processes recorded: see docs/contributing/chaos.md. It ends with 0 if the
// history is right, with 1 if it is wrong, and with 2 if the file is no history.

func refuse(_ reason: String) -> Never {
    FileHandle.standardError.write(Data("\(reason)\n".utf8))
    exit(2)
}

guard CommandLine.arguments.count == 2, let path = CommandLine.arguments.last, !path.hasPrefix("-") else {
    refuse("usage: judge-history FILE\nFILE is a history.json that `make chaos` has written.")
}
do {
    let recording = try Recording(json: Data(contentsOf: URL(fileURLWithPath: path)))
    if let objection = recording.objection() {
        print(objection)
        exit(1)
    }
    let lists = recording.lists.map { ", \($0.count) lists" } ?? ""
    print("linearizable: \(recording.operations.count) calls, \(recording.watches.count) watches\(lists)")
} catch {
    refuse("cannot read \(path) as a history of `make chaos`: \(error)")
}
