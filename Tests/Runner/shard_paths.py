"""The files and folders whose change calls for each shard: its subject, its tests, and the modules that those import."""

import re
from pathlib import Path

from parts import ROOT

CREATION = "Clouds/ClusterBuilding Clouds/ClusterPlanning Clouds/MachineBoot Programs/MegamCommands/Clusters"
# This leaves out the packages' licences, and the scripts of `make dist`, which only the shard `dist` runs.
PACKAGING = (
    "/cluster/debian/*/* /cluster/debian/build.sh /cluster/debian/manual.py /cluster/*.service /cluster/gulp-join /cluster/gulpd-prepare"
    " /cluster/gulpd-upgrade Clouds/MachineBoot/Files/setup.sh"
)
DATABASE = "/cluster/catalogue /docs/guides/postgres.md Scheduling/Planning Node/AgentParts"
GIT = "Launch/LaunchModel/Git Node/AgentParts/Git Operations/Operations/Git Operations/AssemblySources/Commits Operations/Caretaker/Following"
# A path is below Sources, unless it begins with a slash. A star is git's: it also matches slashes.
SUBJECTS = {
    "shipped": "/Sources /Package.swift /cluster /Tests/Packages /Tests/Counts",
    "store": "Core Member API Wire Shared Client/EtcdClient Client/Voters Programs/GulpctlCommands Programs/MemberProcess Programs/gulp*"
             " Programs/bench Proof/BenchKit",
    "security": "Core/Store/Auth Member/Logins Member/MemberIdentity API/TrustService Wire/TLS Wire/Certificates Client/Trust"
                " Client/LocalCredentials Launch/SecretHiding Node/Isolation Programs/StoreFlags Programs/judge-history /chaos",
    "launches": "Launch Scheduling Operations Node/Agent Node/AgentCore Node/AgentParts Node/Guard Node/LifecycleRunner Formats/AssemblyFile"
                " Formats/TOSCA* Client/Feedback Client/MessageQueues Programs/Megam* Programs/megam Programs/megamd Programs/simulated-nodes"
                " /cluster/run* /cluster/samples /bench/nodes.py /Tests/EndToEnd/stamper.py",
    "applications": "Formats Ingress Launch/Bundles Node/AgentParts Node/Containers Node/DoorCore Node/NodeKit Operations/AssemblySources"
                    " /Tests/EndToEnd/compose_* /Tests/EndToEnd/django_shop",
    "gateway": "Platform Wire/OpenID Operations Scheduling/Incidents Client/GatewayClient Programs/megam-* Programs/MegamCommands/ClusterAccess",
    "clouds": "Clouds Launch/CloudModel Scheduling/PoolPlanning Wire/AWSWire Programs/cloud-call Programs/MegamCommands/Clouds",
    "packages": f"{PACKAGING} /cluster/debian/copyright /cluster/cloud-init.yaml",
    "machines": "Clouds/Provisioners Clouds/MachineBoot Node/NodeNetwork /cluster/megam-local /Tests/Packages/vm-image.sh",
    "clusters": f"{CREATION} Clouds/PoolManager Scheduling/PoolPlanning",
    "address": f"{CREATION} Ingress Node/DoorCore",
    "rollouts": "Operations/Caretaker Programs/MegamCommands/Upkeep /cluster/gulpd-upgrade",
    "losses": f"{CREATION} Launch/Offsite Operations/Caretaker",
    "previous": f"{PACKAGING} Launch/LaunchRecords Operations/Caretaker Platform/Accounts /Tests/build-released.sh",
    "upgrade": "Core/Replica Member/Transport Member/Snapshots Member/Storage Launch/LaunchRecords /Tests/build-released.sh",
    "unit": "Core Client Scheduling/PoolPlanning Node/AgentCore /Tests/*.swift",
    "planner": "Scheduling/Planning Scheduling/Incidents Launch/LaunchModel /Tests/Scheduling/PlanningTests",
    "seeds": "Core Member/Storage Proof/Simulation Proof/Linearizability Programs/simulate /Tests/CrashPoints",
    "planted": "Core Proof/Simulation Scheduling/*Planning/* Scheduling/Incidents /Tests/Planted /Tests/Scheduling/*/Simulation/*",
    "debug": "Shared Core Wire Member API Proof /Package.swift",
    "walls": "Node Launch/LaunchModel Operations/Notifier",
    "servers": f"{CREATION} {PACKAGING} Platform/Page Platform/Accounts Wire/OpenID /cluster/samples/guestbook /docs/guides/postgres.md",
    "upkeep": f"{CREATION} {PACKAGING} Operations/Caretaker",
    "failover": DATABASE,
    "handover": f"{DATABASE} Operations/Caretaker",
    "catalogue": DATABASE,
    "buckets": "Launch/Offsite Launch/AgentCalls/VolumeTransfer Node/AgentParts/NodeVolumes Node/AgentParts/OffsiteBackups Wire/AWSWire"
               " Scheduling/Planning/Trials Node/AgentParts/NodeArchives Launch/LaunchModel/Specification/DatabaseCopy.swift Wire/WebClient Programs/MegamCommands/Clusters/ClustersCommand+Restic.swift",
    "archive": "/cluster/catalogue/postgres",
    "restore": f"{DATABASE} Launch/Offsite Clouds/CloudOperations/ClusterOperations Operations/Operations/VolumeOperations",
    "builder": "Node/AgentParts/BuildKit Node/AgentParts/ImageBuilds Node/Containers/Docker Launch/Bundles /cluster/builder-image",
    "oracle": "Formats Launch/Bundles Node/AgentParts Node/Containers Operations/AssemblySources /Tests/Oracle",
    "addresses": "Node/AgentParts/Naming Node/AgentParts/Firewall Node/AgentParts/Ways Scheduling/Planning/Ways Node/NodeNetwork Node/Containers/Docker"
                 " Launch/LaunchRecords/Addresses Operations/Caretaker",
    "status": "Node/AgentParts/Ways Node/AgentParts/Firewall Node/NodeNetwork Node/Agent/Health Scheduling/Planning/Ways Scheduling/Incidents"
              " Operations/Notifier",
    "kernel": "Node/AgentParts/Firewall Node/Containers Clouds/MachineBoot/Files/setup.sh /cluster/*.service /Tests/Packages/vm-image.sh",
    "rehearsals": "Operations/Deployments Operations/Caretaker Launch/LaunchModel/Trials Scheduling/Planning /cluster/catalogue/postgres",
    "dist": f"{CREATION} {PACKAGING} Clouds/CloudOperations/Upkeep Programs/MegamCommands/Upkeep /cluster/release /cluster/debian",
    "pushes": f"{GIT} Operations/Deployments Operations/Caretaker/Deploying Programs/MegamCommands/Git Platform/Page/Files/git"
              " Platform/LaunchRoutes /docs/guides/git.md",
    "previews": f"{GIT} Operations/Deployments Operations/Caretaker/Deploying Operations/Caretaker/Trying Launch/LaunchModel/Trials"
                " Scheduling/Planning/Trials Node/AgentParts/TrialWalls Node/AgentParts/BuildKit Node/AgentParts/ImageBuilds",
}
IMPORT = re.compile(r"(?m)^\s*(?:from|import) (\w+)")


def subject_paths(shard: str) -> list[str]:
    """The shard's row of SUBJECTS, as paths from the repository's folder."""
    return [path[1:] if path.startswith("/") else f"Sources/{path}" for path in SUBJECTS[shard].split()]


def paths_by_shard() -> dict[str, list[str]]:
    """All paths of each shard, in the form that git takes."""
    suites = ("EndToEnd", "Conformance", "Oracle", "Packages")
    texts = {path: path.read_text() for folder in suites for path in (ROOT / "Tests" / folder).rglob("*.py")}
    modules: dict[str, list[Path]] = {}
    for path in texts:
        modules.setdefault(path.stem, []).append(path)

    def imported_by(file: Path) -> list[Path]:
        # Two suites may have a module of one name, and then each takes its own.
        suite = ROOT.joinpath(*file.relative_to(ROOT).parts[:2])
        choices = [modules.get(name, []) for name in ["conftest", *IMPORT.findall(texts[file])]]
        return [path for paths in choices for path in paths if len(paths) == 1 or path.is_relative_to(suite)]

    imports = {path: imported_by(path) for path in texts}

    def test_files(shard: str) -> list[str]:
        found = {path for path, text in texts.items() if f'mark.long("{shard}")' in text}
        while more := {module for path in found for module in imports[path]} - found:
            found |= more
        return sorted(str(path.relative_to(ROOT)) for path in found)

    return {shard: subject_paths(shard) + test_files(shard) for shard in SUBJECTS}
