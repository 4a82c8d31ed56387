"""Tests `waiting`, on a clock that only its pauses and its conditions move."""

import pytest
import waiting
from waiting import LIMIT_SECONDS, holds_for, limited_to, no_complaint, wait_until

pytestmark = pytest.mark.basic


class Clock:
    """Stands in for the module `time`."""

    def __init__(self) -> None:
        self.now = 0.0
        self.pauses: list[float] = []

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.pauses.append(seconds)
        self.now += seconds

    def is_past(self, moment: float, cost: float = 0) -> bool:
        """A condition whose answer arrives `cost` seconds after it was true or false."""
        answer = self.now > moment
        self.now += cost
        return answer


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    made = Clock()
    monkeypatch.setattr(waiting, "time", made)
    return made


def test_a_wait_returns_the_first_true_value() -> None:
    answers = iter([None, "", no_complaint("it rains"), "sun", "more sun"])
    assert wait_until(lambda: next(answers), "the sun") == "sun"
    assert wait_until(lambda: no_complaint([]), "an empty list")


def test_waiting_and_holding_fail_with_the_complaint() -> None:
    with pytest.raises(AssertionError, match="in vain for peace: there is war"):
        wait_until(lambda: no_complaint("there is war"), "peace")
    complaints = iter(["", "", "it rains"])
    with pytest.raises(AssertionError, match="the sun shines, but it rains"):
        holds_for(lambda: next(complaints), 5, "the sun shines")


def test_a_limit_is_shortened_only_with_a_reason(clock: Clock) -> None:
    with pytest.raises(ValueError, match="too few"):
        wait_until(lambda: True, "anything", seconds=5)
    with pytest.raises(AssertionError, match="because a timer follows"), limited_to(5, because="a timer follows"):
        wait_until(lambda: clock.is_past(10), "the timer")
    assert wait_until(lambda: clock.is_past(2 * LIMIT_SECONDS), "a boot", seconds=3 * LIMIT_SECONDS)


def test_one_slow_answer_does_not_use_up_the_wait(clock: Clock) -> None:
    assert wait_until(lambda: clock.is_past(1, cost=2 * LIMIT_SECONDS), "the second answer")


def test_a_costly_condition_is_asked_less_often(clock: Clock) -> None:
    wait_until(lambda: clock.is_past(20), "a cheap condition")
    first, cheap = clock.pauses[0], clock.pauses[-1]
    wait_until(lambda: clock.is_past(40, cost=0.2), "a costly condition")
    assert first < cheap < clock.pauses[-1]
