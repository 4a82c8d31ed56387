"""The parts of `make check`, `make test`, `make test-system` and each shard of `make test-long`. docs/contributing/developing.md has the table."""

import os
from dataclasses import dataclass, replace

from lanes import Tier
from parts import ROOT, Part

PYTEST = '.venv/bin/python -m pytest --record "$GULP_RECORDS"'
SWIFT = '"${SWIFT:-swift}"'
AS_ROOT = ("" if os.geteuid() == 0 else "sudo --preserve-env=CI,GULP_RELEASED_PROGRAMS,GULP_SEED ") + "env PYTHONDONTWRITEBYTECODE=1"
# Started directly, because `swift test` first loads the whole package, and its lock would keep two runs apart.
# Tests/SerialDefault explains the variable.
UNIT_TESTS = 'SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=100000 "$PWD/{folder}/gulpPackageTests.xctest" --testing-library swift-testing'
# The gate has the same seed each time. Each shard draws one by chance.
GATE_SEED = "1"
SEED_VARIABLES = ("GULP_SEED", "GULP_FUZZ_SEED", "FUZZ_SEED")


@dataclass(frozen=True)
class Shard(Tier):
    """A piece of `make test-long`."""

    # The time to allow for it after the gate, on two slow cores.
    minutes: int = 25
    # CI never has the time for it.
    is_manual: bool = False
    # It has no subject: every change calls for it, and before the other shards.
    is_general: bool = False


def computing_targets() -> str:
    """A filter for the Swift test targets that have a file `.computes`: they have no deadlines, and may keep all cores busy."""
    folders = sorted(mark.parent for mark in ROOT.glob("Tests/**/.computes"))
    names = [f"{folder.parent.name}Tests" if folder.name == "Tests" else folder.name for folder in folders]
    return rf"'^({'|'.join(names)})\.'"


def swift_tests(name: str, selection: str, folder: str = ".build/release", variables: str = "") -> Part:
    """A single test is named by its function."""
    command = f"{variables} {UNIT_TESTS.format(folder=folder)}"
    return Part(name, f"{command} {selection}", needs="build-unit", single=rf'{command} --filter "[./]$test\("')


def unit_tests(folder: str = ".build/release", variables: str = "") -> tuple[Part, Part]:
    """The Swift tests that compute and those that wait. Run together at one priority, the first would starve the second."""
    return (
        swift_tests("unit-computing", f"--filter {computing_targets()}", folder, variables),
        swift_tests("unit-waiting", f"--skip {computing_targets()}", folder, variables),
    )


def python_tests(name: str, selection: str, start: str = "", options: str = "") -> Part:
    """`start` stands before pytest's command. A single test is named `FILE::TEST`, and runs without workers."""
    command = f"{start} {PYTEST} {options}"
    return Part(name, f"{command} {selection}", single=f'{command} "$test"')


def simulate(seeds: int, further: int, first: int = 1, start: str = "1000") -> Part:
    """Seeds from `first` with the default options, and further ones from `start` with others."""
    return Part("simulate", f"""
        more="--seeds {further} --seed {start}"
        printf '%s\\n' "--seeds {seeds} --seed {first}" "$more --members 3 --logins" "$more --members 5" "$more --members 3 --faults all" |
            xargs --verbose --max-lines=1 --max-procs="$(nproc)" .build/release/simulate""")


def simulate_platform(seeds: int, repeats: int, first: str = "1") -> Part:
    """Drawn seeds from `first` in two processes, and each scenario with `repeats` seeds."""
    half = seeds // 2
    return Part("simulate-platform", f"""
        printf '%s\\n' "--seeds {half} --seed {first}" "--seeds {half} --seed $(({first} + {half}))" "--seeds {repeats} $(echo Tests/Simulator/scenarios/*)" |
            xargs --verbose --max-lines=1 --max-procs="$(nproc)" .build/release/simulate-platform""")


def tools(level: str) -> Part:
    return Part(f"install-{level}", f"bash cluster/install-deps.sh {level}")


def end_to_end(tier: str, workers: int = 4) -> Part:
    """Several files run side by side, in their order. xdist would start files with few tests last, and the slowest are among those."""
    return python_tests("end-to-end", f'Tests/EndToEnd --tier {tier} -n "${{WORKERS:-{workers}}}" --dist loadfile --no-loadscope-reorder')


def conformance(tier: str, variables: str = "") -> Part:
    return python_tests("conformance", f"Tests/Conformance --tier {tier} -n 2 --dist loadfile", variables)


def packages(tier: str, variables: str = "PROGRAMS=.build/release", workers: int = 0) -> Part:
    return python_tests("packages", f"Tests/Packages --tier {tier} -n {workers}", f"bash cluster/install-deps.sh packages; {AS_ROOT} {variables}")


BUILD = Part("build", "cluster/quick-swift build --target TestedPrograms")
BUILD_UNIT = Part("build-unit", "cluster/quick-swift build --product gulpPackageTests")
BUILD_OPTIMISED = Part("build-optimised", "make deb; cluster/build/swiftpm optimised build --product index-memory")
BUILD_RELEASED = Part("build-released", "Tests/build-released.sh .build-released")
BUILD_OLDER = Part("build-released", "Tests/build-released.sh .build-released/0.4 0.4")
BUILD_PREVIOUS = Part("build-released", "Tests/build-released.sh .build-released/0.5 0.5")
BUILD_ARM = Part("build-arm", "Tests/Arm/cross-build.sh")
ARM_SERVER = 'GULP_SERVER="$PWD/.build-arm/bin/gulpd"'
# The other modules have their assertions in the quick build, which does not optimise them.
BUILD_DEBUG = Part("build-debug", f"""
    GULP_TESTED_FOLDERS=Utilities,Networking,Raft,Store,Simulators,Fuzz \\
        {SWIFT} build --scratch-path .build-debug -debug-info-format none --product gulpPackageTests""")
# That build has only the tests.
QUICK_PROGRAMS = 'GULPD="$PWD/.build/release/gulpd" SIMULATE="$PWD/.build/release/simulate"'
SHIPPED_PROGRAMS = "PROGRAMS=.build-optimised/release GULP_SHIPPED_PACKAGES=.build/packages"
LINT = Part("lint", "make --no-print-directory lint")
# These folders have no pytest.ini.
LAYOUT = python_tests(
    "layout", "Tests/Layout Tests/Catalogue Tests/Release Tests/Runner Tests/Planted Tests/Simulator; python3 Tests/Planted/planted.py --check",
    options='--rootdir . -o "pythonpath=\'$PWD/Tests/Runner\'" -p recorder')
UNIT_COMPUTING, UNIT_WAITING = unit_tests()
LONG_COMPUTING, LONG_WAITING = unit_tests(variables="GULP_LONG=1")
# The engine's simulations take as long as all other long Swift tests together.
PLANNER_TESTS = r"'^PlanningTests\.'"
LONG_PLANNER = swift_tests("planner", f"--filter {PLANNER_TESTS}", variables="GULP_LONG=1")
LONG_OTHERS = replace(LONG_COMPUTING, script=f"{LONG_COMPUTING.script} --skip {PLANNER_TESTS}")
LOOPBACK_CHAOS = python_tests("chaos", "chaos --tier gate")
CHAOS = Part("chaos", """
    .venv/bin/python chaos/run.py --may-skip --seed 1 --rounds 3 --together 3 \\
        --faults kill,freeze,isolate,split,full-disk,power-loss,bystander,replace,restore
    .venv/bin/python chaos/run.py --may-skip --seed 2 --rounds 3 --faults clone,move,remove""")
SECURE_CHAOS = Part("chaos", ".venv/bin/python chaos/run.py --may-skip --secure --rounds 6 --seed $GULP_SEED")
COMPARER = python_tests("comparer", "Tests/Oracle --tier gate")
ORACLE = python_tests("oracle", "Tests/Oracle --tier oracle", AS_ROOT)
CRASH_POINTS = "python3 Tests/CrashPoints/crash_points.py"
COUNTS = ".venv/bin/python Tests/Counts/counts.py"
READY = (tools("test"), BUILD)
READY_FOR_LONG = (tools("long"), BUILD)

# The steps of `make run` before the cluster starts.
BUILD_FOR_RUN = Tier(before=[tools("run"), Part("build", "cluster/quick-swift build --target ShippedPrograms")])

CHECK = Tier(before=[*READY, BUILD_UNIT], parts=[UNIT_WAITING, LINT, LAYOUT, simulate(6, 2)], beside=[UNIT_COMPUTING])

BASIC = Tier(
    before=READY,
    parts=[LAYOUT, COMPARER, conformance("gate"), LOOPBACK_CHAOS, end_to_end("basic", workers=3), UNIT_WAITING],
    beside=[BUILD_UNIT, UNIT_COMPUTING, LINT, simulate(20, 5)],
)

SYSTEM = Tier(
    before=[tools("packages"), BUILD],
    parts=[packages("gate"), CHAOS, end_to_end("system", workers=6)],
    beside=[Part("crash-points", f"{CRASH_POINTS} --seed 1 --every 7"), simulate(100, 25, first=21, start="1005"), simulate_platform(2, repeats=2)],
    # The counts depend on how requests are batched.
    after=[Part("counts", COUNTS)],
)

# The two halves of the gate: `make test` and `make test-system`.
GATE = {"basic": BASIC, "system": SYSTEM}

SHARDS = {
    "shipped": Shard(
        before=[tools("test"), BUILD_OPTIMISED],
        parts=[packages("gate", SHIPPED_PROGRAMS), replace(packages("journey", SHIPPED_PROGRAMS), name="journey")],
        after=[Part("counts", f"{COUNTS} --optimised")],
        minutes=46,
        is_manual=True,
    ),
    "store": Shard(READY_FOR_LONG, [end_to_end("store"), conformance("store")], minutes=13),
    "security": Shard(READY_FOR_LONG, [end_to_end("security"), SECURE_CHAOS], minutes=16),
    "launches": Shard(READY_FOR_LONG, [end_to_end("launches")], minutes=19),
    "applications": Shard(READY_FOR_LONG, [end_to_end("applications", workers=3)], minutes=26),
    "gateway": Shard(READY_FOR_LONG, [end_to_end("gateway", workers=3)], minutes=22),
    "clouds": Shard(READY_FOR_LONG, [end_to_end("clouds", workers=3)], minutes=13),
    "packages": Shard(READY_FOR_LONG, [packages("packages")], minutes=14),
    "machines": Shard(READY_FOR_LONG, [packages("machines")], minutes=24),
    "clusters": Shard(READY_FOR_LONG, [packages("clusters")], minutes=17),
    "address": Shard(READY_FOR_LONG, [packages("address")], minutes=15),
    "rollouts": Shard(READY_FOR_LONG, [packages("rollouts")], minutes=16),
    "losses": Shard(READY_FOR_LONG, [packages("losses")], minutes=16),
    "previous": Shard([*READY_FOR_LONG, BUILD_PREVIOUS], [packages("previous"), end_to_end("previous", workers=1)], minutes=60),
    "upgrade": Shard([tools("system"), BUILD, BUILD_RELEASED], [end_to_end("upgrade", workers=2)], minutes=10),
    "unit": Shard([*READY, BUILD_UNIT], [LONG_WAITING], [LONG_OTHERS], minutes=22),
    "planner": Shard([*READY, BUILD_UNIT], [LONG_PLANNER], minutes=20),
    "seeds": Shard(READY, [simulate(500, 100, start="$GULP_SEED"), Part("crash-points", f"{CRASH_POINTS} --seed $GULP_SEED")], minutes=14),
    "planted": Shard(
        READY, [Part("store", "python3 Tests/Planted/planted.py")], [Part("engine", "python3 Tests/Planted/planted_engine.py")],
        minutes=18),
    "debug": Shard([*READY, BUILD_DEBUG], unit_tests(".build-debug/debug", QUICK_PROGRAMS)),
    "walls": Shard(READY_FOR_LONG, [end_to_end("walls", workers=2)], minutes=23),
    "servers": Shard(READY_FOR_LONG, [packages("servers")], minutes=31),
    "upkeep": Shard(READY_FOR_LONG, [packages("upkeep")], minutes=12),
    "failover": Shard(READY_FOR_LONG, [packages("failover")], minutes=20),
    "handover": Shard(READY_FOR_LONG, [packages("handover")], minutes=25),
    "catalogue": Shard(READY_FOR_LONG, [packages("catalogue")], minutes=48),
    "buckets": Shard(READY_FOR_LONG, [end_to_end("buckets", workers=1)], minutes=25),
    "archive": Shard(READY_FOR_LONG, [packages("archive", workers=3)], minutes=20),
    "restore": Shard(READY_FOR_LONG, [packages("restore")], minutes=25),
    "builder": Shard([tools("packages"), BUILD], [end_to_end("builder", workers=2)], minutes=12),
    "oracle": Shard([tools("oracle"), BUILD], [ORACLE], minutes=20),
    "addresses": Shard([tools("packages"), BUILD], [end_to_end("addresses", workers=2)], minutes=8),
    "status": Shard([tools("system"), BUILD], [end_to_end("status", workers=1)], minutes=30),
    "kernel": Shard(READY_FOR_LONG, [packages("kernel")], minutes=70, is_manual=True),
    "rehearsals": Shard(READY_FOR_LONG, [end_to_end("rehearsals", workers=1), packages("rehearsals")], minutes=45),
    "dist": Shard(READY_FOR_LONG, [packages("dist")], minutes=20),
    "pushes": Shard(READY_FOR_LONG, [end_to_end("pushes", workers=2), packages("pushes")], minutes=28),
    # The builder's image needs debootstrap.
    "previews": Shard([tools("packages"), *READY_FOR_LONG], [end_to_end("previews", workers=2)], minutes=18),
    "older": Shard([*READY_FOR_LONG, BUILD_OLDER], [end_to_end("older", workers=1)], minutes=25),
    "kubernetes": Shard(READY_FOR_LONG, [end_to_end("kubernetes", workers=1)], minutes=8),
    "platform": Shard(READY, [simulate_platform(100, repeats=6, first="$GULP_SEED")], minutes=20),
    "planted-platform": Shard(READY, [Part("planted", "python3 Tests/Planted/planted_platform.py")], minutes=25),
    "arm": Shard(
        before=[tools("system"), BUILD, BUILD_ARM],
        parts=[
            conformance("gate", ARM_SERVER),
            python_tests("released-data", "Tests/EndToEnd/Releases/test_released_data.py", ARM_SERVER),
            end_to_end("arm", workers=1),
        ],
        minutes=60,
        is_manual=True,
    ),
    "features": Shard(SYSTEM.before, [end_to_end("features", workers=6)], minutes=14, is_general=True),
    "journey": Shard(SYSTEM.before, [packages("journey")], minutes=13, is_general=True),
}
