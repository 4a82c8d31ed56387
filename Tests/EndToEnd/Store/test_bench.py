"""The benchmark program: it measures both servers, and does not count what was not served as it should be."""

import json
import subprocess
from pathlib import Path

import pytest
from harness import ROOT, built, clean_environment, current_etcd_program, in_venv

BRIEF = ["--seconds", "0.3", "--warm-up", "0.1"]


def bench(*arguments, etcd=None, **variables: str):
    command = [built("bench"), *arguments, "--etcd", etcd or in_venv("etcd")]
    done = subprocess.run(
        [str(part) for part in command], capture_output=True, text=True, timeout=300, env=clean_environment() | variables, cwd=ROOT
    )
    if "only release builds are measured" in done.stderr:
        pytest.skip("these are debug builds, which bench does not measure")
    return done


def measure(*arguments: object) -> subprocess.CompletedProcess:
    """Measures briefly, and for longer if a busy machine has left a window without any answer."""
    for seconds in (0.3, 1.5, 6):
        done = bench(*arguments, "--seconds", seconds, "--warm-up", 0.1)
        if "there were no answers" not in done.stdout + done.stderr:
            break
    return done


@pytest.mark.long("store")
def test_rows_have_figures_of_both(tmp_path):
    file = tmp_path / "figures.json"
    rows = ["range", "put", "txn", "put-1MiB", "watch-keys", "keep-alive", "kube", "kube-shared", "secure-range"]
    done = measure("--rounds", 1, "--json", file, *rows)
    assert done.returncode == 0, done.stdout + done.stderr
    report = json.loads(file.read_text())
    assert sorted(result["row"]["name"] for result in report["rows"]) == sorted(rows)
    for result in report["rows"]:
        assert len(result["etcd"]) == len(result["gulpd"]) == 1
        assert result["etcd"][0]["value"] > 0 and result["gulpd"][0]["value"] > 0
    assert "| Range of one key, 128 in flight |" in done.stdout


def test_the_table_names_the_etcd_that_ran():
    done = bench("--rounds", 1, *BRIEF, "--only", "gulpd", "range", etcd=current_etcd_program("etcd"))
    assert "| work | etcd 3.5.16 | gulpd | gulpd : etcd |\n" in done.stdout
    assert " CPUs (" in done.stdout


@pytest.mark.long("store")
def test_a_greedy_client_is_served_beside_modest_ones(tmp_path):
    file = tmp_path / "figures.json"
    done = measure("--rounds", 1, "--only", "gulpd", "--json", file, "greedy-puts")
    assert done.returncode == 0, done.stdout + done.stderr
    rows = json.loads(file.read_text())["rows"]
    assert len(rows) == 4
    for result in rows:
        assert result["gulpd"][0]["details"].keys() >= {"greedy/s", "put p99", "read p99", "renewal p99 alone"}


@pytest.mark.long("store")
@pytest.mark.needs_root("strace attaches to a member")
def test_a_stalled_leader_of_etcd_is_measured_until_its_successor_serves(tmp_path: Path) -> None:
    file = tmp_path / "figures.json"
    done = bench("--rounds", 1, "--only", "etcd", "--json", file, "stall", etcd=current_etcd_program("etcd"))
    assert done.returncode == 0 and "skipped" not in done.stdout, done.stdout + done.stderr
    (figures,) = json.loads(file.read_text())["rows"][0]["etcd"]
    assert figures["value"] == max(figures["details"][service] for service in ("put", "read", "renewal")) > 0
    assert figures["details"]["unserved"] == 0


def test_the_stall_is_skipped_without_strace(tmp_path: Path) -> None:
    done = bench("--rounds", 1, "stall", PATH=str(tmp_path))
    assert done.returncode == 0, done.stdout + done.stderr
    assert "skipped: stall, gulpd, round 1: it needs strace" in done.stdout


def test_growth_has_a_point_of_both_at_each_step(tmp_path):
    file = tmp_path / "figures.json"
    done = measure("growth", "clients", "--at", 1, 32, "--json", file)
    assert done.returncode == 0, done.stdout + done.stderr
    points = json.loads(file.read_text())["points"]
    assert {(point["x"], point["contestant"], point["line"]) for point in points} == {
        (x, contestant, line) for x in (1, 32) for contestant in ("etcd", "gulpd") for line in ("put", "range")
    }


def test_a_server_that_does_not_serve_voids_the_run(tmp_path):
    broken = tmp_path / "etcd"
    broken.write_text("#!/bin/sh\necho this is no server >&2\nexit 3\n")
    broken.chmod(0o755)
    done = bench("--rounds", 1, *BRIEF, "range", etcd=broken)
    assert done.returncode == 1
    assert "void: range, etcd, round 1: etcd m1 ended: this is no server" in done.stdout


@pytest.mark.long("features")
@pytest.mark.parametrize("busy_runs, again, disturbed", [(0, 0, False), (1, 1, False), (2, 1, True)])
def test_a_busy_host_leads_to_a_retry_and_then_to_a_warning(tmp_path: Path, busy_runs: int, again: int, disturbed: bool) -> None:
    stat, server = tmp_path / "stat", tmp_path / "gulpd"
    stat.write_text("cpu  0 0 0 0 0 0 0 0 0 0\n")
    # Each start of the server adds 75 ticks of work, and 25 stolen ones while the host is busy.
    server.write_text(f"""#!/bin/sh
read -r _ work _ _ _ _ _ _ stolen _ < {stat}
echo "cpu  $((work + 75)) 0 0 0 0 0 0 $((stolen < {25 * busy_runs} ? stolen + 25 : stolen)) 0 0" > {stat}
exec {built("gulpd")} "$@"
""")
    server.chmod(0o755)
    timing = ["--rounds", 1, "--seconds", 1, "--warm-up", 0]
    done = bench(*timing, "--retries", 1, "--only", "gulpd", "--gulpd", server, "range", BENCH_PROC_STAT=str(stat))
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stderr.count("AGAIN range") == again
    assert ("disturbed: range, gulpd, round 1: the host took 25.0 % of the CPU time" in done.stdout) == disturbed


@pytest.mark.parametrize(
    "arguments, complaint",
    [(["nonsense"], "there is no row nonsense"), (["--rounds", "0"], "--rounds"), (["--seconds", "0", "range"], "--seconds")],
)
def test_wrong_arguments_are_named(arguments, complaint):
    done = bench(*arguments)
    assert done.returncode != 0 and complaint in done.stderr
