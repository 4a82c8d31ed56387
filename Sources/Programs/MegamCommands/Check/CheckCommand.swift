import ArgumentParser
import AssemblyFile
import LaunchModel
import TOSCA
import TOSCAModel

/// It has no session, whose client would call the store.
struct CheckCommand: ParsableCommand {
    private struct Output: Printing {
        var console: any Console
        var format: OutputFormat
    }

    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Check an assembly file or a TOSCA template, without a cluster.",
        discussion: """
            FILE may also be a CSAR, or the folder of an unpacked one. A required input without a value is listed, \
            and is no error. The exit code is 0 for a valid file, also with warnings, and 2 for any other.
            """)

    @OptionGroup var source: AssemblySource
    @OptionGroup var global: GlobalOptions

    func run(on console: any Console) throws {
        var result = CheckResult(file: source.shownName)
        do {
            let bytes = try TemplateSource.contents(of: source.file)
            if let template = try TemplateSource(path: source.file, bytes: bytes) {
                try check(template, into: &result)
            } else {
                try checkAssembly(bytes, into: &result)
            }
        } catch let failure as CommandFailure {
            result.errors = [CheckResult.Remark(file: result.file, failure.text)]
        } catch let error as AssemblyFileError {
            result.errors = [CheckResult.Remark(error)]
        }
        if global.output == .table {
            for warning in result.warnings { console.complain("warning: \(warning.message)") }
            for error in result.errors { console.complain(error.message) }
        }
        do {
            try Output(console: console, format: global.output).print(result) { result.valid ? result.summary : "" }
        } catch is OutputClosed {
            // The exit code is the verdict, even if nobody reads the output.
        }
        guard result.valid else {
            throw CommandFailure(.usage, "\(result.file) has \(Words.count(result.errors.count, "error"))")
        }
    }

    private func check(_ template: TemplateSource, into result: inout CheckResult) throws {
        let given = try source.givenInputs()
        let reading = template.read(inputs: given, requiresInputs: false)
        result.form = "tosca"
        result.describe(reading.topology, given: given)
        result.errors = reading.errors.map { CheckResult.Remark(template.shown($0)) }
        result.warnings = reading.warnings.map { CheckResult.Remark(template.shown($0)) }
        guard reading.errors.isEmpty else { return }
        // A template may be valid TOSCA although gulp cannot run it.
        let mapping = template.map(reading.topology, name: source.name)
        let refusals = mapping.errors.map { Finding(at: $0.position, "a launch is refused: \($0.text)") }
        result.warnings += (mapping.warnings + refusals).map { CheckResult.Remark(template.shown($0)) }
    }

    private func checkAssembly(_ bytes: [UInt8], into result: inout CheckResult) throws {
        let (given, file) = (try source.givenInputs(), result.file)
        result.form = "assembly"
        result.inputs = try AssemblyFile.outline(bytes, file: file).inputs.sorted { $0.key < $1.key }.map {
            name, usual in
            CheckResult.Input(name: name, required: usual == nil, missing: usual == nil && given[name] == nil)
        }
        let files = ComponentFiles(beside: source.file)
        let (outcome, blamed) = StandIns.search(for: result.inputs.filter(\.missing).map(\.name)) { standIns in
            StandIns.Outcome { () throws(AssemblyFileError) in
                try AssemblyFile.read(
                    bytes, file: file, name: source.name, inputs: standIns.merging(given) { $1 }, packFiles: files.pack)
            }
        }
        if case .failure(var error) = outcome, let blamed {
            error.text = "the check ends here, as it needs the input \(blamed); give --input \(blamed)=VALUE"
            result.warnings.append(CheckResult.Remark(error))
        } else {
            result.describe(try outcome.get())
        }
    }
}
