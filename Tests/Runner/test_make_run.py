"""The recipe of `make run`, with a stand-in for the cluster."""

import subprocess
from pathlib import Path

from parts import ROOT

# It ends by itself when its input is closed.
LAUNCHER = 'trap "echo stopped; exit" TERM; echo "secure: $GULP_SECURE"; cat <&0 >/dev/null 2>&1 & wait'


def test_sigterm_to_make_stops_the_cluster(tmp_path: Path) -> None:
    (tmp_path / "cluster/run").mkdir(parents=True)
    (tmp_path / "cluster/run/launcher.sh").write_text(LAUNCHER)
    command = ["make", "--no-print-directory", f"--file={ROOT}/Makefile", "--old-file=deps-runner", "run", "RUNNER=true", "SECURE=1"]
    with subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as make:
        assert make.stdout and make.stdout.readline() == "secure: 1\n"
        make.terminate()
        make.wait(60)
        assert make.communicate(timeout=60)[0] == "stopped\n"
