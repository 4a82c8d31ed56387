/// A script of the folder `Files`, for root on another machine. Values reach it only as variables, so they stay text.
package enum ShellFile {
    case setup, boot, join, found, hostKey, loginLinks

    private var bytes: [UInt8] {
        switch self {
        case .setup: PackageResources.setup_sh
        case .boot: PackageResources.boot_sh
        case .join: PackageResources.join_sh
        case .found: PackageResources.found_sh
        case .hostKey: PackageResources.hostkey_sh
        case .loginLinks: PackageResources.links_sh
        }
    }

    /// Returns one text for `sh`: the variables, and then the script with boot.sh in place of the line that reads it.
    ///
    /// User data is short, so comments and indentation are left out. No string in a script may depend on them.
    package func text(with variables: KeyValuePairs<String, String> = [:]) -> String {
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map { $0.drop { $0 == " " } }
        let code = lines.filter { !$0.hasPrefix("#") }.map { $0 == ". ./boot.sh" ? Self.boot.text() : "\($0)\n" }
        return Self.assignments(variables) + code.joined()
    }

    static func assignments(_ variables: KeyValuePairs<String, String>) -> String {
        variables.map { "\($0.key)=\($0.value.quotedForShell)\n" }.joined()
    }
}
