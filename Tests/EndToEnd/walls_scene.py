"""A secure cluster whose agents are root, with a gateway, the analytics and the operators of several organisations."""

import json
import re
import subprocess
from pathlib import Path
from typing import Any

from harness import clean_environment
from platform_harness import program
from secure_scene import Scene
from waiting import wait_until

URL = "http://127.0.0.1:9000"
STORE = "--endpoints=https://127.0.0.1:2379"
BACKUP = {"schedule": "0 0 29 2 *", "to": "node:voter", "password": {"secret": "word"}}
#: The fields of a component that runs on the worker, and is soon ready.
QUICK = {"ready-after": "100ms", "requirements": {"zone": "worker"}, "stop-signal": "SIGKILL"}


class Person:
    """Runs megam through the gateway."""

    def __init__(self, scene: Scene, token: str) -> None:
        self.scene, self.token = scene, token
        self.environment = clean_environment(
            GULP_CREDENTIALS="none", MEGAM_GATEWAY=URL, MEGAM_KEY=token, XDG_CONFIG_HOME=str(scene.processes.directory / "config"))

    def argv(self, *arguments: object) -> list[str]:
        return self.scene.as_root(self.scene.programs.megam, *arguments)

    def run(self, *arguments: object, text: str = "") -> subprocess.CompletedProcess:
        return subprocess.run(self.argv(*arguments), input=text, capture_output=True, errors="replace", timeout=300, env=self.environment)

    def __call__(self, *arguments: object, text: str = "", succeeds: bool | None = True) -> str:
        done = self.run(*arguments, text=text)
        assert succeeds in (None, done.returncode == 0), f"megam {arguments} ended with {done.returncode}: {done.stdout}{done.stderr}"
        return (done.stdout + done.stderr).strip()

    def get(self, path: str) -> str:
        return self.scene.run("curl", "-sS", "-H", f"Authorization: Bearer {self.token}", URL + path)

    def write(self, assembly: dict[str, Any]) -> Path:
        path = self.scene.processes.directory / "assembly.yaml"
        path.write_text(json.dumps(assembly))
        return path

    def launch(self, name: str, verb: str = "launch", **fields: Any) -> None:
        """Launches one component `main`. Its backups get a password of this person's."""
        if "backup" in fields and verb == "launch":
            self("secrets", "set", name, "word", text=self.token[-20:])
        main = {"command": ["sleep", "3000"], **QUICK, **fields}
        self(verb, self.write({"name": name, "components": {"main": main}}), "--wait", "--wait-timeout=200s")

    def shell(self, name: str, script: str, verb: str = "exec", succeeds: bool | None = True) -> str:
        return self(verb, "-n", f"{name}.main", "--", "sh", "-c", script, succeeds=succeeds)


class Walls:
    def __init__(self, scene: Scene) -> None:
        self.scene, self.folder = scene, scene.processes.directory
        self.database, self.archive = self.folder / "sql/gateway.db", self.folder / "archive"
        self.database.parent.mkdir()
        for name, flags in {
            "megam-analytics": ["--listen=127.0.0.1:9100", "--data-dir", self.archive],
            "megam-gateway": ["--listen=127.0.0.1:9000", "--database", self.database],
        }.items():
            scene.processes.start(scene.as_root(program(name), STORE, *flags), name, env=scene.environment)
        wait_until(lambda: scene.run("curl", "-s", f"{URL}/v2/health", check=False).count('"ok"') >= 3, "the gateway")
        self.admin = self._log_in(scene.run(program("megam-gateway"), "login-link", "--database", self.database))

    def _log_in(self, link: str) -> Person:
        body = json.dumps({"token": re.search(r"megam_link_\w+", link)[0]})
        return Person(self.scene, json.loads(self.scene.run("curl", "-sS", f"{URL}/v2/session", "--json", body))["token"])

    def person(self, organisation: str, role: str = "operator") -> Person:
        self.admin("organisations", "add", organisation, succeeds=None)
        return self._log_in(self.admin("people", "invite", f"{role}@{organisation}.example", "--organisation", organisation, "--role", role))

    def agent(self, node: str = "worker") -> Path:
        return self.scene.data(node) / "agent"
