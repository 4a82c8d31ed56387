"""The simulator's own promises: a seed repeats its history, and a failure can be shrunk and replayed."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PROGRAM = Path(__file__).resolve().parents[2] / ".build/release/simulate-platform"
FAULTS = "8 deploy db sound\n8 deploy files sound\n20 restart db\n22 kill n1 for 20\n25 lose-answers n2 for 10\n"


def simulate(scenario: str, folder: Path, *options: str) -> subprocess.CompletedProcess[str]:
    folder.mkdir(exist_ok=True)
    (folder / "scenario").write_text(scenario)
    return subprocess.run([PROGRAM, folder / "scenario", *options], capture_output=True, text=True)


def test_a_seed_gives_the_same_history_beside_other_runs(tmp_path: Path) -> None:
    def digest(number: int, seed: str) -> str:
        return str(json.loads(simulate(FAULTS, tmp_path / str(number), "--json", "--seed", seed).stdout)["digest"])

    with ThreadPoolExecutor() as pool:
        first, second, other = pool.map(digest, range(3), ["5", "5", "6"])
    assert first and first == second != other


def test_a_failure_is_shrunk_to_the_steps_that_cause_it(tmp_path: Path) -> None:
    """No probe is simulated, so a first release that visitors cannot reach lacks its incident."""
    done = simulate("8 deploy db sound\n9 compact\n20 deploy web closed-port\n", tmp_path, "--shrink")
    assert done.returncode == 1 and "failed with incident" in done.stdout
    assert "seed 1\n20 deploy web closed-port\n" in done.stdout


def test_a_wrong_line_is_named_with_its_choices(tmp_path: Path) -> None:
    done = simulate("8 deploy web sound\n9 kill n9 for 5\n", tmp_path)
    assert done.returncode != 0 and "line 2: n9 is no machine; there are n1" in done.stderr
