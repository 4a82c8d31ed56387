"""The computer from which a test creates clusters."""

import json
import os
import subprocess
import time
from pathlib import Path

from hosts import spawn
from live_folder import paths_in
from local_cloud import LocalCloud
from waiting import wait_until

# The deadlines allow for a machine that has other work.
PATIENCE = 600


class Laptop:
    """A user who has only `megam`, the packages and a kept cloud."""

    def __init__(self, folder: Path, cloud: LocalCloud, program: Path, packages: Path) -> None:
        self.folder, self.cloud, self.program, self.packages = folder, cloud, program, packages
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(folder)}
        self.set_cloud({})
        self.create = ["clusters", "create", "shop", "--cloud", "here", "--packages", str(packages)]

    def set_cloud(self, settings: dict[str, str]) -> None:
        self.cloud.settings |= settings
        self.megam("clouds", "add", "here", "--here", *self.cloud.arguments)

    def megam(self, *words: str, code: int | None = 0, stdin: str = "", seconds: int = PATIENCE) -> subprocess.CompletedProcess[str]:
        command = [self.program, *words]
        done = subprocess.run(command, env=self.environment, input=stdin, capture_output=True, text=True, timeout=seconds)
        assert code in (None, done.returncode), f"{' '.join(words)}: {done.stdout}{done.stderr}"
        return done

    def type(self, command: str, folder: Path, answer: str = "", **variables: str) -> subprocess.CompletedProcess[str]:
        """Runs a line of the manual in a shell, and prints what it says."""
        environment, began = self.environment | {"PATH": f"{self.program.parent}:{self.environment['PATH']}"} | variables, time.monotonic()
        shell = ["bash", "-e", "-o", "pipefail", "-c", command]
        done = subprocess.run(shell, cwd=folder, env=environment, input=answer, capture_output=True, text=True, timeout=3 * PATIENCE)
        print(f"$ {command}\n{done.stderr}{done.stdout}({time.monotonic() - began:.0f} s)", flush=True)
        return done

    def json(self, *words: str) -> list | dict:
        return json.loads(self.megam(*words, "--timeout=120s", "-o", "json").stdout)

    def start(self, *words: str, until: str) -> subprocess.Popen:
        """Returns when the command has reported a step. Its output goes to the file `log`."""
        log = self.folder / "log"
        with open(log, "w") as output:
            process = spawn(self.program, *words, env=self.environment, stdout=output, stderr=output)
        wait_until(lambda: until in log.read_text() or process.poll() is not None, f"megam to be {until}", seconds=PATIENCE)
        assert until in log.read_text(), log.read_text()
        return process

    def wait_for_machines(self, voters: int, workers: int, without: str = "") -> list[str]:
        """Waits until the cluster and the cloud have only ready machines, and returns their names."""

        def names() -> list[str]:
            machines = [each["machine"] for each in self.json("machines")]
            found = sorted(machine["name"] for machine in machines)
            is_right = sorted((each["pool"], each["state"]) for each in machines) == [("voters", "ready")] * voters + [("workers", "ready")] * workers
            return found if is_right and without not in found and found == sorted(self.cloud.machines()) else []

        return wait_until(names, f"the cluster to have {voters} voters and {workers} workers", seconds=PATIENCE)

    def assert_nothing_left(self) -> None:
        assert self.cloud.leftovers() == []
        assert [path.name for path in paths_in(self.folder / ".config/megam") if path.is_file()] == ["here.json"]
