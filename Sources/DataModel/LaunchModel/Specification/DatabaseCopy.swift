/// The command by which a container of the official PostgreSQL, MySQL or MariaDB image copies its files consistently.
///
/// The copy has the layout of the volume, so a restore only writes files, and the image starts on them as usual.
struct DatabaseCopy {
    static let volume = VolumeSpecification(name: "backup-copy", path: "/var/backups/megam")

    private static let rootPasswords = ["MYSQL", "MARIADB"].flatMap {
        ["\($0)_ROOT_PASSWORD", "\($0)_ROOT_PASSWORD_FILE"]
    }
    private static let emptyPasswords = ["MYSQL_ALLOW_EMPTY_PASSWORD", "MARIADB_ALLOW_EMPTY_ROOT_PASSWORD"]
    private static let randomPasswords = ["MYSQL_RANDOM_ROOT_PASSWORD", "MARIADB_RANDOM_ROOT_PASSWORD"]

    /// The name of the volume with the database's files.
    let source: String
    let command: [String]

    /// Returns nil for any other component. It goes by the image's conventions, so it also knows images built on one of them.
    init?(for component: ComponentSpecification) {
        let volumes = (component.volumes ?? []).filter { $0.isReadOnly != true }
        let taken = (component.volumes ?? []).flatMap { [$0.name, $0.path] }
        guard let container = component.container, taken.count < 2 * ComponentSpecification.maximumParts,
            !taken.contains(Self.volume.name), !taken.contains(Self.volume.path)
        else { return nil }
        let image = ImageName(container.image)
        let program = String(image.repository.split(separator: "/").last ?? "")
        let variables = Set(
            component.environment.filter { !$0.value.isEmpty }.keys + (component.secrets ?? []).map(\.variable))
        let (folder, script): (String, String)
        if ["postgres", "postgis", "pgvector", "timescaledb"].contains(program)
            || !variables.isDisjoint(with: ["POSTGRES_PASSWORD", "POSTGRES_PASSWORD_FILE"])
        {
            (folder, script) = (component.environment["PGDATA"] ?? "/var/lib/postgresql/data", Self.ofPostgres)
        } else if !variables.isDisjoint(with: Self.rootPasswords + Self.emptyPasswords),
            variables.isDisjoint(with: Self.randomPasswords), !(program == "mysql" && image.tag.hasPrefix("5"))
        {
            (folder, script) = ("/var/lib/mysql", Self.ofMySQL)
        } else {
            return nil
        }
        let around = volumes.compactMap { volume in volume.path.map { (name: volume.name, path: $0) } }.filter {
            script == Self.ofMySQL ? $0.path == folder : (folder + "/").hasPrefix($0.path + "/")
        }
        guard let data = around.max(by: { $0.path.count < $1.path.count }) else { return nil }
        source = data.name
        command = ["sh", "-ec", script, "backup", data.path, Self.volume.path ?? ""]
    }

    /// Both scripts get the paths of the volume and of the copy.
    private static let ofPostgres = #"""
        data=${PGDATA:-/var/lib/postgresql/data}
        case $data/ in "$1"/*) ;; *) echo "PGDATA is $data, and not in the volume at $1"; exit 1 ;; esac
        while read -r _ _ _ _ mount _; do
            case $mount in "$1"/*) case $data/ in "$mount"/*)
                echo "the image keeps its data apart from the volume; mount that at $mount"; exit 1 ;; esac ;; esac
        done </proc/self/mountinfo
        copy=$2${data#"$1"}
        rm -rf "${2:?}"/* "${2:?}"/.[!.]*
        umask 022; mkdir -p "$copy"; chmod 755 "$2"; chmod 700 "$copy"
        [ -z "$POSTGRES_USER_FILE" ] || POSTGRES_USER=$(cat "$POSTGRES_USER_FILE")
        [ -z "$POSTGRES_PASSWORD_FILE" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
        case $PGHOST in /*) ;; *) unset PGHOST ;; esac
        PGPASSWORD=$POSTGRES_PASSWORD pg_basebackup -w -U "${POSTGRES_USER:-postgres}" --checkpoint=fast -D "$copy"
        """#

    /// The script for MySQL and MariaDB. For MySQL it refuses tables of other engines than InnoDB, which `CLONE` would leave
    /// empty. For MariaDB it also copies `.my-healthcheck.cnf` and `*_upgrade_info`, which the image's health check needs.
    private static let ofMySQL = #"""
        password=${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD}
        file=${MARIADB_ROOT_PASSWORD_FILE:-$MYSQL_ROOT_PASSWORD_FILE}
        [ -z "$file" ] || password=$(cat "$file")
        owner=$(stat -c %u "$1")
        rm -rf "${2:?}"/* "${2:?}"/.[!.]*
        chown "$owner" "$2"; cd "$2"; umask 077
        printf '[client]\nhost=localhost\nuser=root\npassword="%s"\n' "$(printf %s "$password" | sed 's/[\\"]/\\&/g')" >.login
        trap 'rm -f .login' EXIT
        login=--defaults-extra-file=$2/.login
        sql() { mysql "$login" -Nse "$1"; }
        if tool=$(command -v mariadb-backup || command -v mariabackup); then
            "$tool" "$login" --backup --target-dir="$2/.new" 2>.log || { tail -n 3 .log; exit 1; }
            "$tool" --prepare --target-dir="$2/.new" 2>.log || { tail -n 3 .log; exit 1; }
            for note in "$1"/.my-healthcheck.cnf "$1"/*_upgrade_info; do [ ! -f "$note" ] || cp "$note" .; done
        else
            other=$(sql "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables
                WHERE engine NOT IN ('InnoDB', 'MEMORY', 'PERFORMANCE_SCHEMA') AND table_schema <> 'mysql' LIMIT 1")
            [ -z "$other" ] || { echo "$other is no InnoDB table; convert it, or write a backup with a dump"; exit 1; }
            has_plugin=$(sql "SELECT 1 FROM information_schema.plugins WHERE plugin_name = 'clone'")
            [ -n "$has_plugin" ] || sql "INSTALL PLUGIN clone SONAME 'mysql_clone.so'"
            sql "CLONE LOCAL DATA DIRECTORY = '$2/.new'"
        fi
        mv .new/* .; rm -rf .new .log; mkdir -p mysql; chown -R "$owner" .
        """#
}
