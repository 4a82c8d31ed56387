import LaunchModel
import Testing

@testable import Operations

@Test func aPlanNamesTheFieldsOfNamesAndContainersAsTheFileDoes() {
    var old = ComponentSpecification(name: "db", kind: .container, command: "")
    old.container = ContainerSpecification(image: "a")
    var new = old
    new.hasNames = true
    new.aliases = ["main"]
    new.container?.sharedMemoryBytes = 1 << 20
    new.container?.exposedPorts = [NetworkPort(53, isUDP: true)]
    new.container?.mounts = [MountSpecification(path: "/a", file: "b")]
    #expect(FieldChange.reasons(toReplace: old, by: new) == ["expose", "mounts./a", "names", "shm-size"])
}
