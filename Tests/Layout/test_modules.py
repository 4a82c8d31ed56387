"""The modules of a top folder of Sources import only the folders that docs/ARCHITECTURE.md allows them."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
# The top folders of Sources. Each may import itself, Utilities, SystemLibraries, and the folders of its row.
DATA = {"DataModel", "Networking", "StoreClient", "Trust"}
OPERATIONS = {"Operations", "FileFormats", "Scheduler", "Incidents", "Clients", *DATA}
MAY_IMPORT: dict[str, set[str]] = {
    "SystemLibraries": set(),
    "Utilities": set(),
    "Raft": set(),
    "DataModel": set(),
    "FileFormats": {"DataModel"},
    "Networking": {"DataModel"},
    "StoreClient": DATA,
    "Trust": {"Networking", "StoreClient"},
    "Store": {"Raft", "Networking", "StoreClient", "Trust"},
    "Clients": DATA,
    "Scheduler": DATA,
    "Incidents": {"Scheduler", "DataModel"},
    "Agent": {"Clients", *DATA},
    "Operations": OPERATIONS,
    "Clouds": OPERATIONS,
    "Engine": {"Clouds", *OPERATIONS},
    "Analytics": OPERATIONS,
    "WebUI": {"Networking", "DataModel"},
    "Gateway": {"Analytics", "WebUI", "Clouds", *OPERATIONS},
    "CommandLines": {"Gateway", "Analytics", "Clouds", "Store", "Raft", *OPERATIONS},
}
MAY_IMPORT |= {folder: set(MAY_IMPORT) for folder in ("Programs", "Simulators", "Benchmarks")}
#: The core of the store, which the simulator runs in virtual time.
WITHOUT_IO = ["Raft", "StateMachine", "Replica"]
#: The libraries that only one library imports, and why each is not a folder of that one.
ALONE = {
    "ComposeFile": "it decides, and AssemblySources reads the disk",
    "IngressCore": "it decides, and the agent acts",
    "IngressPlanning": "it decides, and the engine acts",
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


def top_folder(target: dict) -> str:
    return target["path"].split("/")[1]


def swift_files(target: dict) -> list[Path]:
    """The target's own files, without those of the modules in its subfolders."""
    folder = ROOT / target["path"]
    return [file for file in folder.rglob("*.swift") if not any(file.is_relative_to(folder / other) for other in target["exclude"])]


def imports(target: dict) -> set[str]:
    return {name for file in swift_files(target) for name in IMPORT.findall(file.read_text())}


def needs(target: dict) -> set[str]:
    """The modules that a target links or imports."""
    return {value[0] for dependency in target["dependencies"] for value in dependency.values()} | imports(target)


def wrong_arrows(modules: Targets) -> list[str]:
    return [
        f"{top_folder(module)}/{name} needs {top_folder(modules[other])}/{other}"
        for name, module in modules.items()
        for other in sorted(needs(module) & modules.keys())
        if top_folder(modules[other]) not in MAY_IMPORT[top_folder(module)] | {"Utilities", "SystemLibraries", top_folder(module)}
    ]


def test_every_module_has_the_name_of_its_folder(modules: Targets) -> None:
    assert [name for name, module in modules.items() if Path(module["path"]).name != name] == []


def test_the_architecture_lists_every_top_folder(modules: Targets) -> None:
    listed = re.findall(r"(?m)^\| \[`(\w+)`\]\(\.\./Sources/\1\)", (ROOT / "docs/ARCHITECTURE.md").read_text())
    assert set(listed) == set(MAY_IMPORT) == {top_folder(module) for module in modules.values()}


def test_every_source_file_is_in_a_module(modules: Targets) -> None:
    assert set((ROOT / "Sources").rglob("*.swift")) == {file for module in modules.values() for file in swift_files(module)}


def test_the_unit_tests_mirror_the_sources() -> None:
    assert {folder.name for folder in (ROOT / "Tests/Unit").iterdir()} <= set(MAY_IMPORT)


def test_no_arrow_points_the_wrong_way(modules: Targets) -> None:
    assert wrong_arrows(modules) == []


def test_a_wrong_arrow_is_found(modules: Targets) -> None:
    raft = modules["Raft"] | {"dependencies": [{"byName": ["Storage", None]}]}
    assert "Raft/Raft needs Store/Storage" in wrong_arrows(modules | {"Raft": raft})


def test_the_core_reaches_no_library_that_does_io(modules: Targets) -> None:
    waiting = list(WITHOUT_IO)
    while waiting:
        name = waiting.pop()
        needed = needs(modules[name]) - {"Synchronization"}
        assert needed <= modules.keys(), f"the core reaches {needed - modules.keys()} through {name}"
        waiting += needed


def test_a_library_with_one_importer_has_a_reason(modules: Targets) -> None:
    """Programs do not count: a test cannot import one, so its work is in libraries."""
    libraries = {name: module for name, module in modules.items() if module["type"] == "regular"}
    imported = {name: imports(module) for name, module in modules.items() if name != "simulate-platform"}
    importers = {name: [other for other in imported if name in imported[other]] for name in libraries}
    programs = {name for name, module in modules.items() if module["type"] == "executable"} | PROGRAMS_IN_GULPD
    alone = {name for name, found in importers.items() if len(found) == 1 and found[0] not in programs}
    assert {name for name in alone if swift_files(modules[name])} == set(ALONE), "fold it into its importer"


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
        if module["type"] == "regular" and swift_files(module):
            assert (folder / f"{name}.swift").exists(), f"{name}.swift is to say what the module is for"


def test_every_swift_test_is_in_a_test_target(targets: Targets) -> None:
    folders = [ROOT / target["path"] for target in targets.values() if target["type"] == "test"]
    files = [path for path in (ROOT / "Tests").rglob("*.swift") if "@Test" in path.read_text()]
    assert [path for path in files if not any(path.is_relative_to(folder) for folder in folders)] == []
