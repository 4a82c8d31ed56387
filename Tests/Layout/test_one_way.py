"""The sources use the shared helpers, and no other way: docs/contributing/decisions/development.md."""

import re
from pathlib import Path

import pytest

SOURCES = Path(__file__).resolve().parents[2] / "Sources"
WATCH = re.compile(r"\b(?:client|store|source|self)\.watch\(|\bin watch\(")
#: These watch once, and never read and watch again.
WATCH_ONCE = {
    "EventStream.swift",  # replays one page of the history
    "Mirror.swift",  # as in etcdctl, a compaction ends it
    "Queue.swift",  # waits for the key before its own
    "TokenStore.swift",  # answers one long poll
}
RETRY = re.compile(r"sleep\(for: [^\n]*\.next\(\)")
TIMEOUT = re.compile(r"addTask \{\s*try\?? await Task\.sleep\(")
LITERAL_SLEEP = re.compile(r"Task\.sleep\(\s*(?:nanoseconds:|for: [^\n{]*\.(?:milli|micro|nano)?seconds\([^)]*\d)")
MOST_LITERAL_SLEEPS = 40
#: A loop that only sleeps, as a polling lock does.
POLLING = re.compile(r"\b(?:while [^\n]*|repeat )\{\s*try\?? await Task\.sleep\([^\n]*\s*\}")
#: A failure that is logged at debug level, and perhaps slept over.
SILENT_FAILURE = re.compile(r"\bcatch\b[^{]*\{[^}]*\blogger\.debug\(")
#: These pass the failure on in another way, or another loop reports the same fault.
REPORTED_ELSEWHERE = {"LoginController.swift", "PoolCaller.swift", "RunCredentials.swift", "SampleIntake.swift"}
OWN_LOOP = re.compile(r"\bfor await _ in\b|\bwhile !Task\.isCancelled\b|\bwhile \(try\? await Task\.sleep")
CAUSE = re.compile(r"(?<![\w.])(?:Failure)?Cause\((?!text:|rawValue:|json:)")
KEY = re.compile(r'"/megam/[a-z]')
LIBYAML = re.compile(r"\byaml_parser_parse\(")


def code(path: Path) -> str:
    return re.sub(r"(?m)(^|\s)//.*", "", path.read_text())


def product_files(folder: str = "*") -> list[Path]:
    """The platform's simulator is left out: it plays people and machines, and its time is virtual."""
    return [path for path in SOURCES.glob(f"{folder}/**/*.swift") if "simulate-platform" not in path.parts]


def files_with(pattern: re.Pattern, folders: str = "*") -> set[str]:
    return {path.name for folder in folders.split() for path in product_files(folder) if pattern.search(code(path))}


def test_only_the_follower_follows_the_store() -> None:
    assert files_with(WATCH) - WATCH_ONCE == {"StoreFollower.swift", "EtcdClient+Waiting.swift"}, "use StoreFollower or waitForChange"


def test_retries_and_timeouts_are_those_of_waiting() -> None:
    assert not files_with(RETRY), "use BackOff.retry or BackOff.sleep"
    assert files_with(TIMEOUT) == {"Within.swift"}, "use within"


def test_few_sleeps_have_a_literal_time() -> None:
    found = [path.name for path in product_files() for _ in LITERAL_SLEEP.findall(code(path))]
    assert len(found) <= MOST_LITERAL_SLEEPS, "use ControlLoop, poll or BackOff.retry"


def test_no_lock_or_wait_polls_by_hand() -> None:
    # These check a stream's credentials at each interval, or take the pause from the work.
    assert files_with(POLLING) <= {"EventFeed.swift", "Exchange.swift", "Exporter.swift"}, "use KeyedLock or poll"


def test_no_failure_is_only_logged_at_debug_level() -> None:
    assert files_with(SILENT_FAILURE) <= REPORTED_ELSEWHERE, "throw it from the round of a ControlLoop"


def test_the_controllers_run_in_the_control_loop() -> None:
    # The campaign, the survey of the store, which cannot fail, and one login.
    allowed = {"Engine.swift", "Notifier.swift", "GatewayVisitor.swift"}
    assert files_with(OWN_LOOP, "Engine Scheduler Incidents Operations Clouds") <= allowed, "use ControllerBoard.loop"


def test_causes_come_from_their_constructors() -> None:
    allowed = {path.name for path in (SOURCES / "DataModel/LaunchRecords/Causes/Constructors").iterdir()} | {"ReleasedSentences.swift"}
    assert files_with(CAUSE) <= allowed, "add a constructor that demands the fields of the kind"


def test_the_platform_spells_its_keys_in_one_table() -> None:
    """The store and its clients cannot import the table. KeyTableTests compares the store's rights with it."""
    found = files_with(KEY, "DataModel FileFormats Clients Scheduler Incidents Engine Operations Clouds Agent Gateway Analytics CommandLines Programs")
    # ContainerPlan.swift names folders inside a container.
    assert found == {"KeyKind.swift", "ContainerPlan.swift"}, "declare the key in KeyKind"


def test_one_file_reads_the_events_of_libyaml() -> None:
    assert files_with(LIBYAML) == {"YAMLEvents.swift"}


@pytest.mark.parametrize(
    ("pattern", "line"),
    [
        (WATCH, "for try await update in leading.client.watch(range, from: 1) {"),
        (RETRY, "try await Task.sleep(for: pauses.next())"),
        (TIMEOUT, "group.addTask {\n try? await Task.sleep(for: limit)"),
        (LITERAL_SLEEP, "try? await Task.sleep(for: .seconds(isIdle ? 2 : 1))"),
        (POLLING, "while !busy.insert(id).inserted { try await Task.sleep(for: pause) }"),
        (SILENT_FAILURE, '} catch {\n stored = nil\n logger.debug("cannot go on")'),
        (OWN_LOOP, "for await _ in signals {"),
        (CAUSE, "return Cause(.nodeDown)"),
        (KEY, 'let key = "/megam/incidents/"'),
    ],
)
def test_another_way_is_found(pattern: re.Pattern, line: str) -> None:
    assert pattern.search(line)


def test_gulpd_changes_niceness_only_by_nice() -> None:
    """CStartPriority discards the value of every `setpriority` that is linked into gulpd. The benchmark is a program of its own."""
    files = [path for path in SOURCES.rglob("*") if path.suffix in (".swift", ".c", ".cpp")]
    assert {path.name for path in files if re.search(r"\bsetpriority\(", path.read_text())} == {"GreedyLoad.swift"}, "call nice"
