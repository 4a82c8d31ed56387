/// The output of `--help`.
enum Usage {
    static let text: String = {
        var lines = [
            "Usage:", "", "  gulpd [flags]",
            "    Start a member of the store, an agent that runs components (--agent), or both.", "",
            "  gulpd grpc-proxy start [flags]", "  gulpd gateway start [flags]",
            "    Start a proxy of the v3 API, or of TCP connections. Each has its own --help.", "",
            "Every flag may also be given as an environment variable: --data-dir as GULPD_DATA_DIR or ETCD_DATA_DIR.",
            "A flag wins over GULPD_…, and that over ETCD_…",
            "Flags marked * are also accepted with experimental- before their name.",
        ]
        func name(_ flag: Flag) -> String { "  --\(flag.name)" }
        func mark(_ flag: Flag) -> String { flag.hasExperimentalName ? " *" : "" }
        for section in Flag.sections {
            lines += ["", "\(section.title):"]
            for flag in section.flags {
                let isSwitch = flag.kind == .boolean && flag.defaultText == "false"
                lines.append(name(flag) + (isSwitch ? "" : " '\(flag.defaultText)'") + mark(flag))
                if let help = flag.help { lines.append("    \(help)") }
            }
        }
        lines += ["", "Flags of etcd that are accepted with a warning, because they change nothing here:"]
        lines += Flag.idle.map { "\(name($0))\(mark($0)): \($0.idleReason ?? "")" }
        lines += ["", "Flags of etcd that are accepted only at their default:"]
        lines += Flag.refused.map { "\(name($0)) '\($0.defaultText)': \($0.refusalReason ?? "")" }
        return lines.joined(separator: "\n") + "\n"
    }()
}
