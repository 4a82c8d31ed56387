"""The list of slow tests names only tests that exist, so a renamed one does not return to `make test` unseen."""

from pathlib import Path

END_TO_END = Path(__file__).resolve().parents[1] / "EndToEnd"


def test_every_slow_test_exists() -> None:
    lines = [line for line in (END_TO_END / "slow.txt").read_text().splitlines() if not line.startswith("#")]
    names = [line.partition("[")[0].split("::") for line in lines]
    assert [test for file, test in names if f"def {test}(" not in (END_TO_END / file).read_text()] == []
