import SeededRandom
import Testing

@testable import Agent

private func outline(_ text: String, _ arguments: [String: String] = [:], knowsHeredocs: Bool = true)
    -> DockerfileOutline
{
    DockerfileOutline(text, arguments: arguments, knowsHeredocs: knowsHeredocs)
}

@Suite struct DockerfileOutlineTests {
    private let stages = """
        ARG HOST=a.io TAG="1"
        from --platform=$BUILDPLATFORM \\
          # a comment
          ${HOST}/base:$TAG AS Tools-linux
        FROM node as node
        FROM scratch
        COPY --from=tools-$TARGETOS / /
        COPY --from=0 / /
        COPY --from=b.io/data:${NONE:-2} / /
        RUN --mount=type=bind,from=c.io/x,target=/x echo --from=no
        """

    @Test(arguments: ["\n", "\r\n"]) func argumentsAreFilledInAndStagesLeftOut(lineEnd: String) {
        let file = outline("\u{FEFF}" + stages.replacing("\n", with: lineEnd), ["HOST": "z.io"])
        #expect(file.allImages == ["z.io/base:1", "node", "b.io/data:2", "c.io/x"])
    }

    @Test func aTargetNeedsOnlyTheStagesThatItNames() {
        #expect(outline(stages).images(for: nil) == ["a.io/base:1", "b.io/data:2", "c.io/x"])
        #expect(outline(stages).images(for: "Node") == ["node"])
        #expect(outline(stages).images(for: "missing").isEmpty)
    }

    @Test func aHeredocHoldsNoInstructionsUnlessTheEngineMayThinkSo() {
        let file =
            "FROM python\nRUN echo 'a <<B' <<<c\nRUN python <<-'END'\nfrom os import path\n\tEND\nCOPY --from=d / /"
        #expect(outline(file).images(for: nil) == ["python", "d"])
        #expect(outline(file, knowsHeredocs: false).allImages == ["python", "os", "d"])
    }

    @Test func aMountWithoutATypeIsOneOfFiles() {
        #expect(outline("FROM a\nRUN --mount=target=/src ls").mountsFiles)
        #expect(!outline("FROM a\nRUN --mount=target=/root,type=cache ls").mountsFiles)
    }

    @Test func onlyTheTopNamesTheFrontend() {
        #expect(DockerfileOutline.frontend(of: "# escape=`\r\n#Syntax = a/b:1\r\nFROM c")?.image == "a/b:1")
        #expect(DockerfileOutline.frontend(of: "# a note\n# syntax=a/b:1\nFROM c") == nil)
    }

    @Test func aNamedContextGetsTheShortSpellingOfItsName() {
        let names = [
            "docker.io/library/node:22@sha256:1", "alpine:latest", "docker.io/me/own", "a.io/library/b", "assets",
        ]
        #expect(names.map(BuildKitBuild.key) == ["node:22@sha256:1", "alpine", "me/own", "a.io/library/b", "assets"])
    }

    @Test func anyTextYieldsNamesThatAreSafeInAPath() {
        let pieces = [
            "\nFROM ", "\nARG A=", "\nCOPY --from=", "$", "$A", "{", "}", ":-", "a", "/", "..", "?", "é", "\\", " ",
            "<<", "'",
            "# syntax=", "-1", " AS ",
        ]
        var random = SplitMix64(seed: 1)
        for _ in 0..<2_000 {
            let file = (0..<random.next(below: 20)).map { _ in pieces[random.next(below: pieces.count)] }.joined()
            let frontend = DockerfileOutline.frontend(of: file).map { [$0.image] } ?? []
            for name in outline(file).allImages + outline(file).images(for: nil) + frontend {
                #expect(!name.contains(where: "?$ ".contains) && !name.split(separator: "/").contains(".."))
            }
        }
    }
}
