import Foundation

/// The browser of the desktop on which megam runs.
enum DesktopBrowser {
    /// xdg-open would also take a file or a flag, and the address comes from the cluster.
    static func takes(_ url: String) -> Bool {
        (url.hasPrefix("https://") || url.hasPrefix("http://")) && !url.contains("*")
    }

    /// Opens an address if a person sits at a desktop. xdg-open may last as long as the browser, so nothing waits for it.
    static func open(_ url: String, _ environment: [String: String], _ console: any Console) {
        let display = environment.setting("DISPLAY") ?? environment.setting("WAYLAND_DISPLAY")
        guard takes(url), console.isTerminal, display != nil else { return }
        let opener = Foundation.Process()
        opener.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        opener.arguments = ["xdg-open", url]
        // A browser must not inherit the key of the cluster.
        opener.environment = environment.filter { !$0.key.hasPrefix("MEGAM_") }
        opener.standardInput = FileHandle.nullDevice
        opener.standardOutput = FileHandle.nullDevice
        do { try opener.run() } catch {
            console.complain("warning: no browser could be started; open the address yourself")
        }
    }
}
