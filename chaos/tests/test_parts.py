"""The parts of chaos that need no cluster."""

import subprocess
import sys
from itertools import chain, islice
from xml.etree import ElementTree

import page
import planted
import pytest
from leadership import Leadership
from schedule import FAULTS, plan
from timeline import Finding, Span, Timeline


def test_the_planted_mistakes_fit_the_sources() -> None:
    mistakes = planted.read_mistakes()
    text = "".join(planted.patched_files(mistakes).values())
    assert mistakes and all(text.count(f"planted_{mistake.name}()") > 1 for mistake in mistakes)


def test_a_seed_deals_every_fault_alone_and_together() -> None:
    rounds, again, other = (list(islice(plan(seed, list(FAULTS), None), 500)) for seed in (1, 1, 2))
    assert rounds == again != other
    assert set(islice(chain(*rounds), len(FAULTS))) == set(FAULTS)
    assert {names[0] for names in rounds if len(names) == 1} == set(FAULTS)
    assert {name for names in rounds if len(names) > 1 for name in names} == {name for name in FAULTS if not FAULTS[name].is_alone}


@pytest.mark.parametrize("line", ['{"msg":"leader elected","leader":"%s","term":"%d"}', "raft.node: c elected leader %s at term %d"])
def test_a_second_leader_of_a_term_is_found(line: str) -> None:
    leadership = Leadership()
    leadership.names = {0xA: "m1", 0xB: "m2"}
    leadership.read("m1", line % ("a", 2), 1)
    leadership.read("m1", line % ("b", 3), 5)
    assert leadership.spans() == [Span("m1", 1, 5, "term 2")]
    with pytest.raises(Finding, match="two leaders in term 3: m2 and m1"):
        leadership.read("m3", line % ("a", 3), 6)


def test_a_run_that_fails_before_any_call_has_a_page() -> None:
    timeline = Timeline()
    timeline.length = 0.2
    timeline.add_finding("keys 0..<8 & more")
    assert "keys 0..<8 & more" in page.summary("title", timeline)
    assert "keys 0..<8 & more" in "".join(ElementTree.fromstring(page.picture("title", timeline)).itertext())


@pytest.mark.parametrize("options", ["--minutes 0", "--faults blackout --target etcd", "--programs /nowhere"])
def test_a_wrong_option_is_named(options: str) -> None:
    done = subprocess.run([sys.executable, planted.ROOT / "chaos/run.py", *options.split()], capture_output=True, text=True)
    assert done.returncode == 2 and options.split()[0] in done.stderr.splitlines()[-1]
