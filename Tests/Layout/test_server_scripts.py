"""The scripts for a person's own server, which travel alone and so cannot share their code."""

import os
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SCRIPTS = ROOT / "Sources/Clouds/ClusterBuilding/Scripts"


def start_session(script: str, folder: Path) -> subprocess.Popen[bytes]:
    text = (SCRIPTS / "session.sh").read_text().replace("/run/", f"{folder}/")
    variables = {"PATH": os.defpath, "script": script, "mark": "", "mark_file": "unused"}
    return subprocess.Popen(["sh", "-c", text], env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def test_a_session_keeps_the_streams_and_the_status_of_its_script(tmp_path: Path) -> None:
    said = start_session("cat; echo warning >&2; exit 3", tmp_path).communicate(b"input")
    assert said == (b"\nmegam-answer\ninput\nmegam-end 3\n", b"\nmegam-begin\nwarning\n")


def test_a_script_outlasts_its_connection(tmp_path: Path) -> None:
    with start_session(f"read -r _; seq 100000 >&2; touch {tmp_path}/done", tmp_path) as session:
        assert session.stdin and session.stdout and session.stderr
        assert session.stderr.read(13) == b"\nmegam-begin\n"
        session.stdout.close()
        session.stderr.close()
        session.stdin.write(b"go\n")
    assert (tmp_path / "done").exists()
