"""The modules are grouped in wings, and a wing imports only the wings that docs/ARCHITECTURE.md allows it."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
# Every wing may also import itself and Shared.
MAY_IMPORT = {
    "Shared": set(),
    "Core": set(),
    "Wire": set(),
    "Member": {"Core", "Wire", "Client"},
    "API": {"Member", "Core", "Wire", "Client"},
    "Client": {"Wire"},
    "Launch": {"Client", "Wire"},
    "Formats": {"Launch"},
    "Scheduling": {"Launch", "Client", "Wire"},
    "Operations": {"Formats", "Scheduling", "Launch", "Client", "Wire"},
    "Ingress": {"Operations", "Formats", "Scheduling", "Launch", "Client", "Wire"},
    "Clouds": {"Ingress", "Operations", "Formats", "Scheduling", "Launch", "Client", "Wire"},
    "Node": {"Launch", "Client", "Wire"},
    "Platform": {"Clouds", "Ingress", "Operations", "Formats", "Scheduling", "Launch", "Client", "Wire"},
    "Proof": {"Core"},
}
MAY_IMPORT["Programs"] = set(MAY_IMPORT)
#: The libraries that only one library imports, and why each is not a folder of that one.
ALONE = {
    "AgentParts": "the parts must not reach into the agent's loop",
    "ComposeFile": "it decides, and AssemblySources reads the disk",
    "DoorCore": "it decides, and the door acts",
    "NodeNetwork": "the tunnel and the walls must not reach into the agent's loop, and need none of the other parts",
    "OpenID": "it parses a provider's bytes, and the fuzzer must reach it without the gateway's databases",
    "TOSCA": "it decides, and AssemblySources reads the disk",
    "TOSCAMapping": "it decides, and AssemblySources reads the disk",
}
#: The main functions that the executable gulpd chooses from by its name.
PROGRAMS_IN_GULPD = {"AnalyticsProgram", "EngineProgram", "GatewayProgram"}
TOOLCHAIN = {"Dispatch", "Foundation", "FoundationEssentials", "FoundationNetworking", "Glibc", "PackagePlugin", "Synchronization", "Testing"}
IMPORT = re.compile(r"^(?:@\w+ |public |package |internal )*import (?:(?:struct|class|enum|protocol|func|var) )?(\w+)", re.MULTILINE)

Targets = dict[str, dict]


@pytest.fixture(scope="module")
def targets() -> Targets:
    """All targets of the package, by name."""
    # A build that runs meanwhile holds the lock of .build.
    command = [os.environ.get("SWIFT", "swift"), "package", "--package-path", ROOT, "--scratch-path", ROOT / ".build-manifest", "dump-package"]
    return {target["name"]: target for target in json.loads(subprocess.check_output(command))["targets"]}


@pytest.fixture(scope="module")
def modules(targets: Targets) -> Targets:
    """The targets that are no part of the tests."""
    return {name: target for name, target in targets.items() if not target.get("path", "").startswith("Tests/")}


def wing(target: dict) -> str:
    return target["path"].split("/")[1]


def imports(target: dict) -> set[str]:
    return {name for file in (ROOT / target["path"]).rglob("*.swift") for name in IMPORT.findall(file.read_text())}


def needs(target: dict) -> set[str]:
    """The modules that a target links or imports."""
    return {value[0] for dependency in target["dependencies"] for value in dependency.values()} | imports(target)


def wrong_arrows(modules: Targets) -> list[str]:
    return [
        f"{wing(module)}/{name} needs {wing(modules[other])}/{other}"
        for name, module in modules.items()
        for other in sorted(needs(module) & modules.keys())
        if wing(modules[other]) not in MAY_IMPORT[wing(module)] | {"Shared", wing(module)}
    ]


def test_every_module_lies_in_a_wing(modules: Targets) -> None:
    for name, module in modules.items():
        assert module.get("path") in [f"Sources/{known}/{name}" for known in MAY_IMPORT], f"declare {name} by addWing"


def test_no_arrow_points_the_wrong_way(modules: Targets) -> None:
    assert wrong_arrows(modules) == []


def test_a_wrong_arrow_is_found(modules: Targets) -> None:
    raft = modules["Raft"] | {"dependencies": [{"byName": ["Storage", None]}]}
    assert "Core/Raft needs Member/Storage" in wrong_arrows(modules | {"Raft": raft})


def test_the_core_reaches_no_library_that_does_io(modules: Targets) -> None:
    waiting = [name for name, module in modules.items() if wing(module) == "Core"]
    assert waiting
    while waiting:
        name = waiting.pop()
        needed = needs(modules[name])
        assert needed <= modules.keys(), f"the core reaches {needed - modules.keys()} through {name}"
        waiting += needed


def test_a_library_with_one_importer_has_a_reason(modules: Targets) -> None:
    """Programs do not count: a test cannot import one, so its work is in libraries."""
    libraries = {name: module for name, module in modules.items() if module["type"] == "regular"}
    imported = {name: imports(module) for name, module in modules.items()}
    importers = {name: [other for other in modules if name in imported[other]] for name in libraries}
    programs = {name for name, module in modules.items() if module["type"] == "executable"} | PROGRAMS_IN_GULPD
    alone = {name for name, found in importers.items() if len(found) == 1 and found[0] not in programs}
    assert {name for name in alone if any((ROOT / modules[name]["path"]).rglob("*.swift"))} == set(ALONE), "fold it into its importer"


def test_each_list_of_imports_is_exact(targets: Targets) -> None:
    for name, target in targets.items():
        conditions = {setting["kind"]["define"]["_0"] for setting in target["settings"] if "define" in setting["kind"]}
        listed = {condition.removeprefix("IMPORTS_") for condition in conditions - {"LISTS_IMPORTS"}}
        imported = imports(target) - TOOLCHAIN
        assert listed == imported and (not imported or "LISTS_IMPORTS" in conditions), f"correct the imports of {name} in Package.swift"


def test_the_build_refuses_an_import_that_is_not_listed(tmp_path: Path) -> None:
    source = tmp_path / "a.swift"
    source.write_text("import Foundation\nimport Raft\n@testable import Store\n")
    command = [ROOT / "cluster/build/frontend", "-c", source, "-D", "LISTS_IMPORTS", "-D", "IMPORTS_Raft"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 1
    assert done.stderr == f"{source}:3:1: error: Package.swift does not list Store among the imports of this module\n"


def test_every_swift_library_has_a_file_of_its_name(modules: Targets) -> None:
    for name, module in modules.items():
        folder = ROOT / module["path"]
        if module["type"] == "regular" and any(folder.rglob("*.swift")):
            assert (folder / f"{name}.swift").exists(), f"{name}.swift is to say what the module is for"


def test_every_swift_test_is_in_a_test_target(targets: Targets) -> None:
    folders = [ROOT / target["path"] for target in targets.values() if target["type"] == "test"]
    files = [path for path in (ROOT / "Tests").rglob("*.swift") if "@Test" in path.read_text()]
    assert [path for path in files if not any(path.is_relative_to(folder) for folder in folders)] == []
