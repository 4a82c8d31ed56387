import ClusterPlanning
import MachineBoot

/// The commands by which a server becomes a cluster's, and is given back to its owner.
enum ServerScripts {
    private static let folder = ServerBoot.folder
    /// It has the ``ClusterRecord/serverMark``.
    static let markFile = folder + "/cluster"
    /// The place of the data that a person has kept at a cluster's destruction.
    static let keptFolder = "/var/lib/megam-kept"

    /// The folders with a cluster's data. A new server must have none, so that `destroy` deletes only what is the cluster's.
    static let dataFolders =
        "/var/lib/gulpd /var/lib/megamd /var/lib/megam-gateway /var/lib/megam-analytics /var/backups/gulpd"

    /// Returns a line that ends a script on a server without this mark.
    static func requiring(_ mark: String) -> String {
        #"[ "$(cat \#(markFile) 2>/dev/null)" = \#(mark.quotedForShell) ] || { echo "it is no longer this cluster's" >&2; exit 1; }\#n"#
    }

    /// Marks the server, and notes the tools that it lacks so far. It refuses a server that another cluster has taken meanwhile.
    static func claiming(for record: ClusterRecord) -> String {
        #"""
        mark=\#(record.serverMark.quotedForShell)
        if [ -e \#(markFile) ]; then
            [ "$(cat \#(markFile))" = "$mark" ] || { echo it belongs to another cluster >&2; exit 1; }
            exit 0
        fi
        mkdir -p \#(folder)
        tools='restic haproxy ansible-core wireguard-tools wireguard-go'
        \#(ServerBoot.hasDocker) || tools="$tools podman runc containernetworking-plugins catatonit"
        for tool in $tools; do
            [ -n "$(dpkg-query -W -f '${db:Status-Status}' $tool 2>/dev/null | grep -vx not-installed)" ] || echo $tool
        done >\#(ServerBoot.toolsFile)
        echo "$mark" >\#(markFile).part
        sync \#(folder)/*
        mv \#(markFile).part \#(markFile)
        """#
    }

    /// Removes what was installed for this cluster, and does nothing on a server without its mark.
    ///
    /// dpkg refuses to remove a tool on which something of the owner's has come to depend. Libraries are left to `apt autoremove`.
    static func removal(for record: ClusterRecord, deletingData: Bool) -> String {
        #"""
        [ "$(cat \#(markFile) 2>/dev/null)" = \#(record.serverMark.quotedForShell) ] || exit 0
        export DEBIAN_FRONTEND=noninteractive
        cd /
        known() { for one; do dpkg-query -W -f '${db:Status-Status}\n' $one 2>/dev/null | grep -qvx not-installed && echo $one; done || true; }
        for unit in megamd megam-gateway megam-analytics gulp-door; do systemctl stop $unit 2>/dev/null || true; done
        echo gulpd gulpd/purge-data boolean false | debconf-set-selections
        ours=$(known megam-analytics megam-gateway megam gulpd)
        [ -z "$ours" ] || apt-get -q -y -o DPkg::Lock::Timeout=300 purge $ours || dpkg --purge $ours
        nft list tables 2>/dev/null | grep '^table inet gulp_' | while read -r table; do nft delete $table; done
        rm -f /etc/containers/containers.conf.d/00-megam.conf /etc/containers/registries.conf.d/00-megam.conf
        tools=$(known $(cat \#(ServerBoot.toolsFile)))
        if echo "$tools" | grep -qx podman; then
            if [ -n "$(podman ps --all --quiet 2>/dev/null; ls -d /home/*/.local/share/containers 2>/dev/null)" ]; then
                tools=$(echo "$tools" | grep -x -e restic -e haproxy -e ansible-core -e 'wireguard-.*' || true)
            else
                systemctl stop podman.socket podman.service || true
                rm -f /etc/containers/networks/podman.json
                \#(deletingData ? "podman image prune --all --force >/dev/null || true" : "")
            fi
        fi
        [ -z "$tools" ] || dpkg --purge $tools || true
        ! grep -qx haproxy \#(ServerBoot.toolsFile) || systemctl --quiet unmask haproxy.service || true
        rm -rf \#(MachineBoot.standardFolder)
        rmdir /var/lib/megam 2>/dev/null || true
        kept=\#(keptFolder)/\#(record.name.quotedForShell)-\#(record.created.milliseconds / 1_000)
        for data in \#(dataFolders); do
            [ -d $data ] || continue
            \#(deletingData ? deleting : keeping)
        done
        rm -r \#(folder)
        """#
    }

    /// The owner may have given the data a disk of its own, by a mount or a link.
    private static let deleting = "find $data/ -xdev -mindepth 1 -delete; rmdir $data 2>/dev/null || true"
    private static let keeping = #"""
        mkdir -p -m 700 \#(keptFolder)
        mkdir -p $kept${data%/*}
        mountpoint -q $data || mv -T $data $kept$data
        """#
}
