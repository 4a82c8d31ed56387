"""No wait in the sources ends at a time of the wall clock, which may be set back by any amount meanwhile."""

import re
from pathlib import Path

import pytest

SOURCES = Path(__file__).resolve().parents[2] / "Sources"
WALL_CLOCK_WAIT = re.compile(
    r"""\bwait\(\s*(timeout|wallTimeout): | \bwallDeadline: | \bDispatchWallTime\b
    | \b(NSCondition|NSConditionLock|ConditionLock|RunLoop)\b | \block\(\s*before: | \bThread\.sleep\(
    | \b(sem_timedwait|pthread_(mutex|rwlock)_timed\w+|pthread_timedjoin_np|cnd_timedwait)\b
    | \b(timerfd_create|timer_create|clock_nanosleep)\(\s*CLOCK_REALTIME""",
    re.VERBOSE,
)


def wall_clock_waits(source: str) -> list[str]:
    code = re.sub(r"(?m)(^|\s)//.*", "", source)
    found = [match[0] for match in WALL_CLOCK_WAIT.finditer(code)]
    if "pthread_cond_timedwait" in code and not re.search(r"pthread_condattr_setclock\(.*CLOCK_MONOTONIC", code):
        found.append("pthread_cond_timedwait")
    return found


def test_no_wait_depends_on_the_wall_clock() -> None:
    files = [path for path in SOURCES.rglob("*") if path.suffix in (".swift", ".c", ".cpp", ".h")]
    found = {str(path.relative_to(SOURCES)): waits for path in files if (waits := wall_clock_waits(path.read_text()))}
    assert files and not found, "wait with MonotonicSemaphore or Task.sleep instead"


@pytest.mark.parametrize(
    "source", ["done.wait(\n timeout: .now() + 3)", "let ready = NSCondition()", "pthread_cond_timedwait(condition, mutex, &time)"]
)
def test_such_a_wait_is_found(source: str) -> None:
    assert wall_clock_waits(source) and not wall_clock_waits("// " + source.replace("\n", ""))
