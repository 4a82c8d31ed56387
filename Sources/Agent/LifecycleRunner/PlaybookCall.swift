import Foundation
import LaunchModel
import LocalNode
import TOSCALifecycle
import TOSCAModel

/// Lays out the files for one run of `ansible-playbook` on this machine, as xOpera does, and reads its `set_stats`.
///
/// Inputs reach Ansible only through a private file, which lasts as long as the run.
struct PlaybookCall {
    private struct Output: Decodable {
        var text: String
        var isJSON: Bool
    }

    private let call: HostMachine.Call
    private let playbook: Script.Playbook
    private let file: String
    private let surroundings: Surroundings

    /// Returns nil for a shell script.
    init?(_ call: HostMachine.Call, in surroundings: Surroundings) {
        guard let playbook = call.script.playbook, let file = call.script.file else { return nil }
        (self.call, self.playbook, self.file, self.surroundings) = (call, playbook, file, surroundings)
    }

    /// Finds `ansible-playbook`, or says how to install it.
    static func program(in surroundings: Surroundings) throws(AgentError) -> String {
        let folders = (surroundings.variables["PATH"] ?? "").split(separator: ":").filter { $0.hasPrefix("/") }
        let paths = folders.map { "\($0)/\(LifecycleContract.playbookProgram)" }
        guard let path = paths.first(where: { access($0, X_OK) == 0 }) else {
            throw AgentError(LifecycleContract.missingAnsible)
        }
        return path
    }

    /// Holds the playbook and its dependencies, and is the working directory of its tasks.
    var directory: String { surroundings.path("\(LifecycleLayout.folder)/playbook") }
    private var hidden: String { surroundings.path("\(LifecycleLayout.folder)/ansible") }

    var variables: [String: String] {
        [
            "ANSIBLE_STDOUT_CALLBACK": "megam", "ANSIBLE_CALLBACK_PLUGINS": "\(hidden)/plugins",
            // Ansible would use the home folder in /etc/passwd, which several instances may share.
            "ANSIBLE_LOCAL_TEMP": "\(hidden)/tmp", "ANSIBLE_REMOTE_TMP": "\(hidden)/tmp",
            // Modules would write their arguments to the machine's journal.
            "ANSIBLE_NO_TARGET_SYSLOG": "1",
        ]
    }

    /// Writes the files, and returns the command.
    func prepare() throws -> [String] {
        let program = try Self.program(in: surroundings)
        try clear()
        let files = FileManager.default
        try files.createDirectory(atPath: directory, withIntermediateDirectories: true)
        guard mkdir(hidden, 0o700) == 0, mkdir("\(hidden)/plugins", 0o700) == 0 else {
            throw AgentError(cannot: "create", hidden)
        }
        for (path, text) in playbook.contents where access(surroundings.path(path), F_OK) != 0 {
            try surroundings.makeParents(of: path)
            try replaceFile(surroundings.path(path), Array(text.utf8), mode: text.hasPrefix("#!") ? 0o755 : 0o644)
        }
        // Of two with the same name the later wins, so the playbook is last.
        for path in playbook.beside + [file] {
            guard access(surroundings.path(path), F_OK) == 0 else {
                say("\(path) is gone, so \(call.title) runs without it")
                continue
            }
            try removeIfPresent(copy(of: path))
            try files.copyItem(atPath: surroundings.path(path), toPath: copy(of: path))
        }
        var inputs = call.values
        let secrets = inputs.removeValue(forKey: Script.Playbook.secretsInput)?.json ?? "[]"
        let texts = [
            "inputs.yaml": AnsibleText.variables(inputs), "secrets.json": secrets, "inventory.yaml": Self.inventory,
            "plugins/megam.py": Self.callback,
        ]
        for (name, text) in texts { try replaceFile("\(hidden)/\(name)", Array(text.utf8)) }
        return [program, "-i", "\(hidden)/inventory.yaml", "-e", "@\(hidden)/inputs.yaml", copy(of: file)]
    }

    /// Reads the outputs of a playbook that has succeeded.
    func readOutputs() throws -> (texts: [String: String], typed: Set<String>) {
        let json = try readSmallFile("\(hidden)/outputs.json") ?? Array("{}".utf8)
        let all = try JSONDecoder().decode([String: Output].self, from: Data(json))
        let missing = playbook.required.filter { all[$0] == nil }
        guard missing.isEmpty else {
            throw AgentError("it did not set \(missing.joined(separator: ", ")); set each of its outputs by set_stats")
        }
        let wanted = Set(call.script.outputs.values)
        let outputs = all.filter { wanted.contains($0.key) }
        return (outputs.mapValues(\.text), Set(outputs.filter(\.value.isJSON).keys))
    }

    /// The directory itself stays, because a service may have been started in it.
    func clear() throws {
        try removeIfPresent(hidden)
        for name in (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [] {
            try removeIfPresent("\(directory)/\(name)")
        }
    }

    private func copy(of path: String) -> String { "\(directory)/\(path.split(separator: "/").last ?? "")" }

    /// Playbooks that were written for xOpera may know the host by this name.
    private static let inventory = """
        all:
          hosts:
            opera:
              ansible_host: localhost
              ansible_connection: local
              ansible_python_interpreter: "{{ ansible_playbook_python }}"
        """

    /// Ansible's own output has banners and ends with a recap, but a report quotes only the last lines.
    private static let callback = #"""
        """Prints a line for each task, hides secrets in all that Ansible prints, and saves the data of set_stats."""
        import json, pathlib, re, sys
        from ansible.plugins.callback import CallbackBase
        from ansible.utils.display import Display

        FOLDER = pathlib.Path(__file__).parent.parent
        forms = set()
        for secret in json.loads((FOLDER / "secrets.json").read_text("utf-8")):
            for part in [secret, *secret.splitlines()]:
                forms |= {part, repr(part)[1:-1], json.dumps(part)[1:-1], json.dumps(part, ensure_ascii=False)[1:-1]}
        forms = sorted((form for form in forms if form.strip()), key=len, reverse=True)
        SECRETS = "|".join(re.escape(form) if len(form) >= 4 else rf"(?<!\w){re.escape(form)}(?!\w)" for form in forms)

        def hide(text):
            return re.sub(SECRETS, "(secret)", text) if SECRETS and isinstance(text, str) else text

        def hiding(show):
            def hidden(msg, *rest, **named):
                show(hide(msg), *rest, **named)
                sys.stdout.flush()
            return hidden

        for name in "display", "warning", "error":
            setattr(Display(), name, hiding(getattr(Display(), name)))

        def as_text(value):
            return value if isinstance(value, str) else json.dumps(value, default=str, ensure_ascii=False)

        class CallbackModule(CallbackBase):
            CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NAME = 2.0, "stdout", "megam"

            def tell(self, word, result, details):
                self._handle_warnings(result._result)
                said = [" ".join(hide(as_text(each)).split())[-1000:] for each in details if each not in (None, "")]
                self._display.display(": ".join([word, result._task.get_name().strip(), *said]))

            def v2_runner_on_ok(self, result):
                details = []
                if result._task.action.split(".")[-1] == "debug":
                    for each in result._result.get("results") or [result._result]:
                        details += [value for key, value in each.items() if key[0] != "_" and key not in ("changed", "failed")]
                self.tell("changed" if result._result.get("changed") else "ok", result, details)

            def v2_runner_on_failed(self, result, ignore_errors=False):
                items = [each for each in result._result.get("results") or [] if isinstance(each, dict) and each.get("failed")]
                fields = ("censored", "msg", "stdout", "stderr", "module_stderr")
                details = [each.get(field) for each in items or [result._result] for field in fields]
                self.tell("ignored" if ignore_errors else "failed", result, details)

            v2_runner_on_unreachable = v2_runner_on_failed

            def v2_playbook_on_no_hosts_matched(self):
                self._display.display("skipped: a play matches no host; write `hosts: all`")

            def v2_playbook_on_stats(self, stats):
                data = stats.custom.get("_run", {})
                outputs = {key: {"text": as_text(value), "isJSON": not isinstance(value, str)} for key, value in data.items()}
                (FOLDER / "outputs.json").write_text(json.dumps(outputs))
        """#
}
