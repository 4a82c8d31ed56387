/// The part of the boot script that lets a machine run containers, back volumes up, serve routes and join a private network.
enum MachineTools {
    private struct Tool {
        var packages: String
        /// The machine cannot do this without them.
        var purpose: String
    }

    /// podman only suggests iptables, which its bridges need. Debian 12's crun refuses hybrid cgroups, and runc does not.
    private static let podman = Tool(
        packages: "podman runc containernetworking-plugins iptables catatonit ca-certificates",
        purpose: "run containers")
    private static let common = [
        Tool(packages: "restic ca-certificates", purpose: "back up volumes"),
        Tool(packages: "haproxy", purpose: "serve routes"), Tool(packages: "curl", purpose: "send mail"),
        Tool(packages: "wireguard-tools wireguard-go", purpose: "join a private network"),
    ]
    private static let virsh = Tool(packages: "libvirt-clients openssh-client", purpose: "call libvirt")

    /// Returns commands that use ``BootScript``'s functions. They report a missing tool and go on. If podman works, they
    /// put the option for `gulp-join` into `$engine`. nftables is a dependency of gulpd's package.
    ///
    /// - Parameter isServer: a person's own machine keeps its Docker, and the registries and the network of a podman that it has.
    static func installation(callsLibvirt: Bool, isServer: Bool) -> String {
        let tools = common + (callsLibvirt ? [virsh] : [])
        let withPodman = """
            \(podmanSettings)
            \(providing([podman] + tools))
            if has \(podman.packages); then start_podman; fi
            """
        let onServer = """
            if \(ServerBoot.hasDocker); then
            \(providing(tools))
            engine=--container-engine=unix:///run/docker.sock
            else
            grep -qx podman \(ServerBoot.toolsFile) || tune_podman() { :; }
            \(withPodman)
            fi
            """
        // A door has its own unit for HAProxy, and the package would start Debian's.
        return """
            \(functions)
            has haproxy || systemctl --quiet mask haproxy.service || true
            begin
            engine=
            \(isServer ? onServer : withPodman)
            """
    }

    private static func providing(_ tools: [Tool]) -> String {
        // One run of apt is the quickest, but it installs nothing if one package is missing.
        let oneByOne = tools.map { "provide \($0.packages) || lacks '\($0.packages)' '\($0.purpose)'" }
        return """
            provide \(tools.map(\.packages).joined(separator: " ")) || {
            \(oneByOne.joined(separator: "\n"))
            }
            """
    }

    /// They come first, because the package starts its service.
    ///
    /// podman would end its service after five idle seconds, keep a process for five minutes after each health command.
    private static let podmanSettings = #"""
        mkdir -p /etc/containers/containers.conf.d
        printf '%s\n' '[engine]' service_timeout=0 exit_command_delay=30 >/etc/containers/containers.conf.d/00-megam.conf
        """#

    /// `provide` waits for a mirror that fails, for a fifth of the time to join, but not for one that lacks a package.
    ///
    /// podman knows no registry for a name such as `postgres:16`, and Debian's shortnames.conf leads some short names to
    /// other registries than Docker's. podman's bridge has an MTU of 1500, with which downloads hang in a network that has
    /// less, as many of OpenStack do.
    private static let functions = #"""
        has() { for one; do [ "$(dpkg-query -W -f '${db:Status-Status}' $one 2>/dev/null)" = installed ] || return 1; done; }
        provide() {
            until has "$@"; do
                update_lists
                if apt_get --no-remove --no-upgrade install "$@" || has "$@"; then return; fi
                if $updated && ! apt_get --no-remove --simulate install "$@" >/dev/null 2>&1; then return 1; fi
                [ $(($(now) - began)) -lt $((patience / 5)) ] || return 1
                updated=false
                sleep 3
            done
        }
        lacks() { say "cannot install $1, so this machine cannot $2; let machines reach a mirror of Debian, and replace it"; }
        tune_podman() {
            mkdir -p /etc/containers/registries.conf.d
            echo 'unqualified-search-registries=["docker.io"]' >/etc/containers/registries.conf.d/00-megam.conf
            rm -f /etc/containers/registries.conf.d/shortnames.conf
            device=$(ip route show default | sed -n '1s/.* dev \([^ ]*\).*/\1/p')
            mtu=$(cat "/sys/class/net/$device/mtu" 2>/dev/null || echo 1500)
            [ "$mtu" -lt 1500 ] || return 0
            # Debian 12 uses CNI. netavark in Debian 13 has the network built in, unless a file replaces it.
            cni=/etc/cni/net.d/87-podman-bridge.conflist netavark=/etc/containers/networks/podman.json
            [ ! -e $cni ] || sed -i '/"type": "bridge",$/s/$/ "mtu": '$mtu,/ $cni
            if [ -e /usr/lib/podman/netavark ] && [ ! -e $netavark ] && network=$(podman network inspect --format '{{json .}}' podman); then
                mkdir -p ${netavark%/*}
                echo "$network" | sed 's/^{/{"options":{"mtu":"'$mtu'"},/' >$netavark
            fi
        }
        start_podman() {
            tune_podman
            if said=$(podman ps 2>&1 && systemctl --quiet enable --now podman.socket 2>&1); then
                engine=--container-engine=unix:///run/podman/podman.sock
            else
                say "podman does not start, so this machine cannot run containers: $said"
            fi
        }
        """#
}
