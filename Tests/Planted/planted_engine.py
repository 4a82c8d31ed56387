#!/usr/bin/env python3
"""Plants the mistakes of `engine/` and `pools/` in a copy of the planners, and checks that their simulations catch each.

The simulations live among the unit tests, so the copy wraps them in a program that answers as `simulate` does.
`.build/planted-engine/.build/release/simulate --seed N` replays a seed afterwards; `--rules`, `--schedules`, `--incidents`, `--losses` or `--pools` chooses another simulation.
"""

import argparse
import subprocess
import sys
from pathlib import Path

from planted import ROOT, SWIFT, BuildError, Simulator, check, manifest, refresh
from variant import Variant, VariantError, chooser, edited, edits_by_file, read_variants

# Each target may import the ones before it.
FOLDERS = {
    **{name: f"Sources/SystemLibraries/{name}" for name in ["CChecksum", "COpenSSL"]},
    **{name: f"Sources/Utilities/{name}" for name in ["ByteCoding", "Digests", "HostPort", "Release", "Retry", "SeededRandom"]},
    **{name: f"Sources/DataModel/{name}" for name in ["LaunchRecords", "LaunchModel", "CloudModel", "IngressModel", "SecretRedaction", "Timetable"]},
    "Scheduler": "Sources/Scheduler",
    "PoolPlanning": "Sources/Scheduler/PoolPlanning",
    "Incidents": "Sources/Incidents",
    **{name: f"Sources/Agent/{name}" for name in ["RunModel", "AgentCore"]},
    "StateMachine": "Sources/Store/StateMachine",
    "PoolSimulation": "Tests/Unit/Scheduler/SchedulerTests/PoolPlanning/Simulation",
    "simulate": "Tests/Unit/Scheduler/PlanningTests/Simulation",
}
# The planner does not use these files, which need the logging package or a module in C.
LEFT_OUT = {
    "Sources/DataModel/SecretRedaction/LogSecrets.swift", "Sources/Utilities/HostPort/ServiceRecords/ServiceRecords.swift",
    "Sources/DataModel/IngressModel/CertificateFacts+Reading.swift",
}
INNER_MODULES = {"Sources/Scheduler": ["AdmissionReader", "PolicyPlanning", "PoolPlanning"]}
MAIN = r"""import Foundation
@testable import PoolSimulation

let seed = UInt64(CommandLine.arguments[2]) ?? 0
let broken = switch CommandLine.arguments.last {
case "--pools": PoolRun.failure(seed: seed)
case "--incidents": IncidentRun.failure(seed: seed)
case "--losses": LossRun.failure(seed: seed)
case "--schedules": ScheduledRun.failure(seed: seed)
case let last: SeededRun.failure(seed: seed, hasRules: last == "--rules")
}
let failure = String(decoding: try JSONEncoder().encode(broken), as: UTF8.self)
print(#"{"seed": \#(seed), "failure": \#(failure)}"#)
"""


def sources(folder: str) -> dict[str, str]:
    """The texts of a module's files in the copy, by path."""
    paths = {str(path.relative_to(ROOT)): path for path in (ROOT / folder).rglob("*") if path.suffix in (".swift", ".c", ".h", ".modulemap")}
    inner = [ROOT / folder / name for name in INNER_MODULES.get(folder, [])]
    return {file: path.read_text() for file, path in paths.items() if file not in LEFT_OUT and not any(map(path.is_relative_to, inner))}


def build(variants: list[Variant], directory: Path) -> Simulator:
    """Makes or refreshes the copy, and builds it. The variants need hundreds of seeds, so it is optimised."""
    contents = {file: text for folder in FOLDERS.values() for file, text in sources(folder).items()}
    for file, changes in edits_by_file(variants).items():
        contents[file] = "import CPlanted\n" + edited(contents[file], changes)
    targets = [
        {"name": name, "path": folder, "type": {"simulate": "executable", "COpenSSL": "system"}.get(name, "regular"),
         "dependencies": [{"byName": [other]} for other in list(FOLDERS)[:index]],
         "exclude": [inner for inner in INNER_MODULES.get(folder, []) if inner in FOLDERS]}
        for index, (name, folder) in enumerate(FOLDERS.items())]
    contents["Package.swift"] = manifest(targets, {"dependencies": []})
    contents[f"{FOLDERS['simulate']}/main.swift"] = MAIN
    contents["Sources/CPlanted/include/planted.h"], contents["Sources/CPlanted/planted.c"] = chooser(variants)
    refresh(directory, contents)
    flags = ["-c", "release", "-Xswiftc", "-enable-testing", "-debug-info-format", "none"]
    done = subprocess.run([SWIFT, "build", *flags, "--package-path", directory], capture_output=True, text=True)
    if done.returncode:
        raise BuildError(f"the copy with the variants does not build:\n{done.stdout}{done.stderr}")
    return Simulator(directory / ".build/release/simulate")


def main() -> int:
    parser = argparse.ArgumentParser(description="Checks that the engine's simulation catches deliberate mistakes.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="the variants to run; all without")
    names = parser.parse_args().names
    variants = read_variants(Path(__file__).parent / "engine") + read_variants(Path(__file__).parent / "pools")
    if unknown := set(names) - {variant.name for variant in variants}:
        raise VariantError(f"no variant is named {', '.join(sorted(unknown))}")
    simulator = build(variants, ROOT / ".build/planted-engine")
    passed = []
    for variant in variants:
        if not names or variant.name in names:
            verdict = check(simulator, variant, 1)
            print(verdict, flush=True)
            passed.append(verdict.passed)
    print(f"{passed.count(True)} passed, {passed.count(False)} failed")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (VariantError, BuildError) as error:
        sys.exit(str(error))
