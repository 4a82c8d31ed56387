// Makes one call of a cloud's driver, without a cluster. It reads a `Call` as JSON, and prints the result or the error.
// The tests against real APIs use it: `megam clusters create` would go on to connect to the addresses that they invent.
import CloudModel
import Foundation
import Provisioners

struct Call: Decodable {
    enum Name: String, Decodable {
        case check, capacity, image, create, list, machine, delete, console, cleanUp
        case architecture, assess, delegate, setDoorPorts, address, reserveAddress, moveAddress
    }

    var name: Name
    var kind: Cloud.Kind
    var owner: String
    var settings: [String: String]
    var id, size, image: String?
    var request: MachineRequest?
    var needs: ClusterNeeds?
    var ports: [Int]?

    func result() async throws(CloudError) -> any Encodable {
        let driver = try Provisioners.provisioner(
            for: Cloud(name: "cloud", kind: kind, settings: settings), credentials: nil, owner: CloudOwner(id: owner),
            environment: Provisioners.personal(ProcessInfo.processInfo.environment))
        switch name {
        case .check: return try await driver.check()
        case .capacity: return try await driver.capacity(ofSize: size ?? "")
        case .image: return try await driver.image(named: image, forSize: size ?? "")
        case .create:
            guard let request else { throw CloudError(.setting, "request") }
            return try await driver.create(request)
        case .list: return try await driver.list()
        case .machine: return try await driver.machine(id: id ?? "")
        case .console: return try await driver.console(id: id ?? "")
        case .delete: try await driver.delete(id: id ?? "")
        case .cleanUp: try await driver.cleanUp()
        case .architecture: return try await driver.architecture(ofSize: size ?? "")
        case .assess:
            guard let needs else { throw CloudError(.setting, "needs") }
            return try await driver.assess(needs)
        case .delegate: return try await driver.delegate()
        case .setDoorPorts:
            guard let ports else { throw CloudError(.setting, "ports") }
            try await driver.setDoorPorts(ports)
        case .address: return try await driver.address()
        case .reserveAddress: return try await driver.reserveAddress()
        case .moveAddress: try await driver.moveAddress(to: id ?? "")
        }
        return true
    }
}

let call = try JSONDecoder().decode(Call.self, from: FileHandle.standardInput.readDataToEndOfFile())
do {
    FileHandle.standardOutput.write(try JSONEncoder().encode(await call.result()))
} catch let error as CloudError {
    FileHandle.standardOutput.write(try JSONEncoder().encode(error))
    FileHandle.standardError.write(Data("\(error)\n".utf8))
    exit(1)
}
