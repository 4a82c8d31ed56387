"""A real Gitea as an OpenID Connect provider, with one person who owns the organisation acme."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Self

import requests
from browser import Browser
from certificates import Identity
from harness import ROOT, Processes, free_ports
from platform_harness import NOBODY, Client
from waiting import wait_until

PROGRAM = ROOT / ".build-gitea/bin/gitea"
USER, PASSWORD, EMAIL = "ada", "a long enough phrase", "ada@example.org"
SETTINGS = """
RUN_USER = nobody
WORK_PATH = {folder}
[server]
PROTOCOL = https
HTTP_ADDR = {address}
HTTP_PORT = {port}
ROOT_URL = {url}/
CERT_FILE = {folder}/server.crt
KEY_FILE = {folder}/server.key
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
PATH = {folder}/gitea.db
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
"""


class GiteaProvider:
    """For a `with`, as root. Gitea refuses to run as root, so it gets a folder that the user nobody can reach."""

    def __init__(self, address: str, identity: Identity, more_settings: str = "") -> None:
        assert PROGRAM.exists(), "no Gitea; run: bash cluster/install-deps.sh long"
        self.processes = Processes(tempfile.mkdtemp(prefix="gulp-gitea-"))
        folder, (port,) = self.processes.directory, free_ports(1)
        self.url = f"https://{address}:{port}"
        (folder / "app.ini").write_text(SETTINGS.format(folder=folder, address=address, port=port, url=self.url) + more_settings)
        shutil.copy(identity.cert, folder / "server.crt")
        shutil.copy(identity.key, folder / "server.key")
        for name in ("", "app.ini", "server.crt", "server.key"):
            os.chown(Path(folder, name), NOBODY, NOBODY)
        self.api = Client(f"{self.url}/api/v1")
        self.api.verify, self.api.auth = str(identity.ca), (USER, PASSWORD)

    def start(self, *words: str) -> subprocess.Popen:
        folder = self.processes.directory
        user = ["--reuid", NOBODY, "--regid", NOBODY, "--clear-groups"]
        environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "USER": "nobody"}
        return self.processes.start([*user, PROGRAM, "--work-path", folder, "--config", folder / "app.ini", *words], "gitea", env=environment)

    def answers(self) -> bool:
        try:
            return self.api.get("/version").ok
        except requests.ConnectionError:
            return False

    def __enter__(self) -> Self:
        person = ["--username", USER, "--password", PASSWORD, "--email", EMAIL, "--must-change-password=false", "--admin"]
        for words in (["migrate"], ["admin", "user", "create", *person]):
            assert self.start(*words).wait(180) == 0, self.processes.tails()
        web = self.start("web")
        wait_until(lambda: web.poll() is not None or self.answers(), "Gitea to answer")
        assert web.poll() is None, self.processes.tails()
        self.api.ok("POST", "/orgs", json={"username": "acme"})
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        print(self.processes.tails())
        shutil.rmtree(self.processes.directory, ignore_errors=True)

    def stop(self) -> None:
        self.processes.end_all()

    def register(self, redirect_url: str) -> Any:
        """Returns the `client_id` and the `client_secret` of a new application."""
        return self.api.ok("POST", "/user/applications/oauth2", json={"name": "megam", "redirect_uris": [redirect_url], "confidential_client": True})

    def log_in(self, page: Browser) -> None:
        """Fills Gitea's form, and returns when Gitea asks for the person's consent."""
        page.wait(lambda: page.driver.find_elements("id", "user_name"), "Gitea's login form")[0].send_keys(USER)
        page.driver.find_element("id", "password").send_keys(PASSWORD + "\n")
        page.wait(lambda: page.driver.find_elements("id", "authorize-app"), "Gitea to ask for consent")

    def consent(self, page: Browser) -> None:
        page.driver.find_element("id", "authorize-app").click()
