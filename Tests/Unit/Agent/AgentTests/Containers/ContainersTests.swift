import Foundation
import LaunchModel
import NIOCore
import SeededRandom
import Testing

@testable import Containers

@Suite struct ContainersTests {
    let frames: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 2, 65, 66, 1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 1, 67]
    let passwd = Data("passwd\0\00644\0root:x:0:0::/:/bin/sh\napp:x:70:71::/:\n\0\0".utf8)
    let logins = Data(
        #"{"auths":{"https://index.docker.io/v1/":{"auth":"YTpiOmM="},"helped.io":{},"bad.io":{"auth":"YQ=="}}}"#.utf8)
    let challenge = #"Bearer realm="https://a.example/t?x=1",Service=r, scope="repository:a:pull,push""#

    @Test(arguments: [true, false]) func aOneOffContainerHasRawSocketsOnlyWhileMetadataIsGranted(isGranted: Bool) {
        var run = ContainerSettings(image: ImageName("nginx"))
        run.useBridge(macAddress: "06:67:6d:00:00:01")
        let settings = CommandPlan(container: nil, labels: [:], terminal: nil, reachesMetadata: isGranted)
            .settings(like: run, words: ["id"], marker: "one")
        #expect(settings.macPrefix == (isGranted ? .metadata : nil))
        #expect(settings.hostConfig.capDrop == (isGranted ? nil : ["NET_RAW"]))
    }

    @Test func framesMayBeCutAnywhere() {
        for cut in frames.indices {
            var (reader, streams) = (OutputFrames(), ["", ""])
            for part in [frames[..<cut], frames[cut...]] {
                _ = reader.read(ByteBuffer(bytes: part)) { streams[$1 ? 1 : 0] += String(buffer: $0) }
            }
            #expect(streams == ["AB", "C"])
        }
    }

    @Test(arguments: [
        ("nginx", "nginx:latest docker.io"), ("a/b:1.2", "a/b:1.2 docker.io"), ("h:5/a", "h:5/a:latest h:5"),
        ("q.io/a@sha256:0", "q.io/a@sha256:0 q.io"), ("localhost/a", "localhost/a:latest localhost"),
    ])
    func anImageHasOneTagAndARegistry(text: String, expected: String) {
        #expect("\(ImageName(text)) \(ImageName(text).registry)" == expected)
    }

    @Test func aLoginGoesOnlyToItsRegistry() throws {
        let found = try ["docker.io", "helped.io", "docker.io.example"].map {
            try RegistryLogin.find(for: ImageName("\($0)/a"), in: logins, path: "")?.password
        }
        #expect(found == ["b:c", nil, nil])
        #expect(throws: DockerError.self) { try RegistryLogin.find(for: ImageName("bad.io/a"), in: logins, path: "") }
    }

    @Test(arguments: [
        ("nginx", "library/nginx latest nginx@D"), ("docker.io/a/b:1", "a/b 1 docker.io/a/b@D"),
        ("h:5/a", "a latest h:5/a@D"), ("h:5/a/b:2@sha256:0", "a/b 2 h:5/a/b@D"),
    ])
    func anImageHasARepositoryAndATag(text: String, expected: String) {
        let image = ImageName(text)
        #expect("\(image.repository) \(image.tag) \(image.at("D"))" == expected)
    }

    @Test func theLoginOfTheNarrowestNamespaceWins() throws {
        let file = #"{"auths":{"q.io":{"username":"all"},"q.io/a":{"username":"a"},"r.io/a/b":{"username":"b"}}}"#
        let found = try ["q.io/a/x", "q.io/ab/x", "r.io/a/b:1", "r.io/a/c"].map {
            let login = try RegistryLogin.find(for: ImageName($0), in: Data(file.utf8), path: "")
            return "\(login?.username ?? "-") \(login?.serveraddress ?? "-")"
        }
        #expect(found == ["a q.io", "all q.io", "b r.io", "- -"])
    }

    @Test func loginsAreSoughtInTheFilesOfDockerAndPodman() {
        #expect(
            LoginFiles(variables: ["HOME": "/h", "XDG_CONFIG_HOME": ""], uid: 7).paths == [
                "/h/.docker/config.json", "/run/user/7/containers/auth.json", "/run/containers/7/auth.json",
                "/h/.config/containers/auth.json",
            ])
        let set = ["REGISTRY_AUTH_FILE": "/f", "DOCKER_CONFIG": "/d", "XDG_RUNTIME_DIR": "/r", "XDG_CONFIG_HOME": "/c"]
        #expect(
            LoginFiles(variables: set, uid: 7).paths == [
                "/f", "/d/config.json", "/r/containers/auth.json", "/run/containers/7/auth.json",
                "/c/containers/auth.json",
            ])
    }

    @Test func aChallengeMayHaveCommasInQuotes() {
        let read = Challenge(challenge)
        #expect(read.scheme == "bearer")
        #expect(
            read.parameters == ["realm": "https://a.example/t?x=1", "service": "r", "scope": "repository:a:pull,push"])
    }

    @Test func usersAreThoseOfTheImage() {
        let found = ["root", "app", "70", "5", "app:staff", "5:6", "ghost", "app:ghosts", ":"].map { name in
            ContainerUser(name, passwd: passwd, groups: Data("staff:x:50:".utf8)).map { "\($0.uid):\($0.gid)" } ?? "-"
        }
        #expect(found.joined(separator: " ") == "0:0 70:71 70:71 5:0 70:50 5:6 - - -")
    }

    @Test func aPidOutsideTheContainerIsNotBelieved() {
        #expect(Kernel.confirm(getpid(), inContainer: "0123456789abcdef") == nil)
    }

    @Test func alteredBytesEndNoParser() {
        var random = SplitMix64(seed: 22)
        func altered(_ bytes: some Sequence<UInt8>) -> Data {
            Data(bytes.map { random.next() % 30 == 0 ? UInt8(truncatingIfNeeded: random.next()) : $0 })
                .dropLast(Int(random.next() % 2))
        }
        for _ in 0..<2_000 {
            var reader = OutputFrames()
            _ = reader.read(ByteBuffer(bytes: altered(frames))) { _, _ in }
            _ = ContainerUser("app:root", passwd: altered(passwd), groups: altered(passwd))
            _ = try? RegistryLogin.find(for: ImageName("a"), in: altered(logins), path: "")
            _ = Challenge(String(decoding: altered(challenge.utf8), as: UTF8.self))
            _ = ImageName(String(decoding: altered("h:5/a/b:1@sha256:0".utf8), as: UTF8.self))
        }
    }
}
