import LaunchModel

/// A repository to call, and the environment in which git calls it.
struct GitRemote: Sendable {
    /// git and git-lfs ask a helper by origin, also after a redirect. An `http.extraHeader` would follow the redirect.
    private static let credentialHelper =
        #"!f() { test "$1" != get || printf 'username=%s\npassword=%s\n' "$MEGAM_USER" "$MEGAM_TOKEN"; }; f"#
    private static let sshCommand: String = [
        #"ssh -F /dev/null -i "$HOME/key" -o "UserKnownHostsFile=\"$HOME/known_hosts\"""#,
        "-o IdentitiesOnly=yes -o BatchMode=yes -o ConnectTimeout=15 -o GlobalKnownHostsFile=/dev/null",
        "-o HashKnownHosts=no -o UpdateHostKeys=no -o CheckHostIP=no",
    ].joined(separator: " ")
    private static let fixedSettings: [String: String] = [
        "protocol.version": "2", "gc.auto": "0", "maintenance.auto": "false", "core.hooksPath": "/dev/null",
        // A download stays one file, whose size the kernel limits.
        "fetch.unpackLimit": "1", "core.bigFileThreshold": "16m", "pack.threads": "1", "core.fsync": "none",
        "http.lowSpeedLimit": "1", "http.lowSpeedTime": "60", "lfs.transfer.maxRetries": "2",
    ]

    let url: GitURL
    let login: GitLogin?
    /// The bare repository within the work folder.
    var directory = "0.git"
    /// Whether ssh accepts a host that it does not know.
    var learnsHostKey = false
    /// Replaces the LFS server that git-lfs derives from ``url``.
    var lfsServer: GitURL?

    init(_ url: GitURL, login: GitLogin?) {
        self.url = url
        self.login = login
    }

    init(text: String, login: GitLogin?) throws {
        guard let url = GitURL(text) else { throw GitFault(.other, "the URL is not valid; \(GitURL.advice)") }
        self.init(url, login: login)
    }

    /// The token is only in a variable, and no text from outside is a part of a command for the shell.
    func variables(home: String) -> [String: String] {
        var variables: [String: String] = [
            "HOME": home, "GIT_DIR": "\(home)/\(directory)", "GIT_CONFIG_NOSYSTEM": "1",
            "GIT_CONFIG_GLOBAL": "/dev/null", "GIT_TERMINAL_PROMPT": "0", "GIT_SSH_VARIANT": "ssh",
        ]
        variables["GIT_ALLOW_PROTOCOL"] = "https:\(url.scheme.rawValue)"
        let checking: String = learnsHostKey ? "accept-new" : "yes"
        variables["GIT_SSH_COMMAND"] = "\(Self.sshCommand) -o StrictHostKeyChecking=\(checking)"
        var settings = Self.fixedSettings
        settings["remote.origin.url"] = url.description
        settings["lfs.url"] = lfsServer?.description
        if let token = login?.token, url.scheme != .ssh, url.mayCarryToken {
            settings["credential.\(url.origin).helper"] = Self.credentialHelper
            variables["MEGAM_USER"] = login?.user ?? "x-access-token"
            variables["MEGAM_TOKEN"] = token
        }
        variables["GIT_CONFIG_COUNT"] = "\(settings.count)"
        for (index, setting) in settings.enumerated() {
            variables["GIT_CONFIG_KEY_\(index)"] = setting.key
            variables["GIT_CONFIG_VALUE_\(index)"] = setting.value
        }
        return variables
    }
}
