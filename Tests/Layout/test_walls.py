"""Each rule of isolation has one place in the sources: docs/contributing/decisions/isolation.md."""

import re
from pathlib import Path

import pytest

SOURCES = Path(__file__).resolve().parents[2] / "Sources"
BY_PATH = re.compile(
    r"(?<![\w.])(?:Glibc\.)?(l?chown|chmod|open|fopen|creat|opendir|unlink|rmdir|rename|link|symlink|mknod|truncate|realpath)\((?!\s*(?:key,|_ |for))"
    r"|\b(fchownat|fchmodat|mount(?=\(\w+, \w+, )|removeItem|copyItem|moveItem|setAttributes|createFile|cguard_bind|cguard_locate)\(")
#: The names under which the agent has the directories that a component can write.
OF_COMPONENT = re.compile(r"\b(run\.(work|files|outputs|volumes)|store\.path\(|volumes\.path\(|\.outputs\(of:|mount\.source)")
READ_OR_WRITE = re.compile(r"\b(readSmallFile|replaceFile|syncFile|contentsOfDirectory|contents)\(")

#: The calls by path that each file makes. No component can change a part of those paths.
AGENTS_OWN = {
    "ClusterBackups/ClusterBackup.swift": "link",  # the bundles
    "ClusterBackups/EtcdClient+SnapshotFile.swift": "rename unlink",
    "Containers/ContainerSupervisor.swift": "lchown",  # mounts/
    "Containers/FileMounts.swift": "chmod lchown",  # mounts/
    "Containers/OwnImages.swift": "unlink",
    "Containers/PrivateImages.swift": "unlink",
    "Containers/IsolatedEngine.swift": "open unlink",
    "Firewall/FirewallController.swift": "open",
    "ImageBuilds/BuildKit/Builders.swift": "unlink",
    "Ingress/HAProxyFiles.swift": "rename symlink unlink unlink unlink",
    "Ingress/HAProxy.swift": "open",
    "Isolation/Isolation.swift": "chmod chown",  # the instance's directory
    "Isolation/MetadataFilter.swift": "unlink",
    "Isolation/RunCredentials.swift": "chmod chown",  # credentials/
    "LocalNode/ComponentUser.swift": "chmod",  # gulpd's data directory
    "LocalNode/DataDirectory.swift": "open rename rename",
    "LocalNode/Files.swift": "chmod open",  # their callers are checked for the names above
    "LocalNode/Listener.swift": "fopen",  # /proc/net
    "LocalNode/ProcessRuntime/RunProcesses.swift": "opendir",  # /proc
    "LocalNode/VolumeStore/FirstContent.swift": "rename",  # within the volume's folder, which is above its data
    "LocalNode/VolumeStore/VolumeStore.swift": "chmod rename rename rename rename rename rename unlink",  # the folders above the data
    "Maintenance/MaintenanceJob.swift": "rename",
    "Preparation/RunSetup.swift": "chmod chown",  # bindings/
    "Preparation/Secrets.swift": "open",  # any file, by the permission node-files
    "Registration/LeaseNote.swift": "unlink",
    "Runs/InstanceStore.swift": "unlink",  # state
    "ServiceDiscovery/NameInstaller.swift": "open",  # the instance's file `hosts`
    "Telemetry/MetricSocket.swift": "fchmodat open symlink unlink unlink",  # metrics/, and the link to it
    "Telemetry/ProcFiles.swift": "open opendir",
    "Volumes/NodeVolumes+Fetching.swift": "rename",  # a stage, which only the agent can enter
    "Volumes/NodeVolumes+Offsite.swift": "unlink",  # offsite-pieces/
    "Volumes/Repository.swift": "open",  # /dev/null
    "Volumes/RepositoryCache.swift": "open",  # backup-caches/
    "Volumes/RepositoryStore.swift": "open open rename rename unlink unlink",
}
#: The guard stays in its run's directory, and the runner of scripts is itself the component.
EXEMPT_MODULES = {"ComponentFiles", "Guard", "LifecycleRunner"}


def code_of(path: Path) -> str:
    return re.sub(r"(?m)(^|\s)//.*", "", path.read_text())


def calls_by_path(code: str) -> str:
    return " ".join(sorted(match[1] or match[2] for match in BY_PATH.finditer(code)))


def lines_on_components_files(code: str) -> list[str]:
    return [line for line in code.split("\n") if OF_COMPONENT.search(line) and (BY_PATH.search(line) or READ_OR_WRITE.search(line))]


def test_only_one_module_works_on_the_files_of_components() -> None:
    agent = SOURCES / "Agent"
    code = {str(path.relative_to(agent)): code_of(path) for path in agent.rglob("*.swift") if path.relative_to(agent).parts[0] not in EXEMPT_MODULES}
    advice = "use ComponentFile; if no component can change the path, add the call to AGENTS_OWN"
    assert {name: calls for name, text in code.items() if (calls := calls_by_path(text))} == AGENTS_OWN, advice
    assert not {name: lines for name, text in code.items() if (lines := lines_on_components_files(text))}, advice


@pytest.mark.parametrize("line", ["chown(mount.source, uid, gid)", 'try readSmallFile("\\(run.work)/a")', "unlink(data.outputs(of: key))"])
def test_such_work_is_found(line: str) -> None:
    assert lines_on_components_files(line)


def test_one_function_turns_permissions_into_a_user_and_a_reach() -> None:
    # A `Reach` is made from a Confinement, and has a method of the same name.
    permission = re.compile(r"(?<!reach\.)allows\(\.(root|metadata|containerEngine|user)\b")
    deciding = {path.name for path in SOURCES.rglob("*.swift") if permission.search(code_of(path))}
    # NeededPermissions.swift says which fields need one, and MachineBoot.swift who may log in to a machine.
    assert deciding == {"Confinement.swift", "NeededPermissions.swift", "MachineBoot.swift"}, "ask Confinement"
    changing = {path.name for path in (SOURCES / "Agent").rglob("*.swift") if "--reuid" in code_of(path)}
    assert changing == {"Isolation+Tools.swift"}, "take the limits from Isolation.confineTool"
