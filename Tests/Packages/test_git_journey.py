"""The guide on git, by its own commands, on a created cluster with a real Gitea: docs/guides/git.md.

Only the last step builds, by the machines' podman. Applications/test_preview_walls.py has the builds of previews.
"""

import base64
import json
import re
import time
import urllib.parse
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from certificates import Authority
from container_harness import LOGIN
from gitea_forge import GiteaForge, GiteaRepository
from guide import Guide
from internet import ADDRESS, Internet
from laptop import PATIENCE, Laptop
from live_folder import paths_in
from local_cloud import LocalCloud, LocalMachine
from visitors import Visitor
from waiting import Complaint, no_complaint, wait_until

pytestmark = pytest.mark.long("pushes")

SITE = "shop.example.test"
# The build lasts until the test puts that file on the mirror.
DOCKERFILE = f"FROM busybox\nRUN until wget -qO /dev/null http://{ADDRESS}/gate; do sleep 1; done\nCOPY site /www\n"


def compose_file(**source: Any) -> str:
    web = {
        "command": ["httpd", "-f", "-p", "8000", "-h", "/www"], "ports": ["8000"], "stop_signal": "SIGKILL",
        "environment": {"DB_PASSWORD": "${DB_PASSWORD:-of-production}", "TOKEN": "${TOKEN}"},
        "x-megam": {"routes": ["auto"], "ready-after": "100ms", "update": {"stable-for": "0s", "linger": "0s"}},
    }  # fmt: skip
    return json.dumps({"services": {"web": web | source}, "volumes": {"data": None}, "x-megam": {"inputs": {"TOKEN": {"generate": True}}}})


def page(word: str) -> dict[str, str]:
    return {"compose.yaml": compose_file(image="busybox", volumes=["./site:/www:ro", "data:/data"]), "site/index.html": f"{word}\n"}


@contextmanager
def step(title: str) -> Iterator[None]:
    print(f"--- {title}", flush=True)
    began = time.monotonic()
    yield
    print(f"--- {title}: done in {time.monotonic() - began:.0f} s", flush=True)


class Journey:
    """A developer with a cluster of three machines, and the repository acme/shop."""

    def __init__(self, laptop: Laptop, internet: Internet, gitea: GiteaForge) -> None:
        self.laptop, self.internet, self.gitea = laptop, internet, gitea
        made: Any = laptop.json(*laptop.create, "--machines", "3", "--domain", "example.test")
        (address,) = made["addresses"]
        self.link: str = made["link"]
        internet.acme.lead_names_to(address)
        user, _, password = LOGIN.partition(":")
        laptop.megam("registries", "add", "docker.io", "--user", user, stdin=password)
        self.visitor = Visitor(address, Path(made["authorityFile"]).read_text() + laptop.megam("certificates", "authority").stdout)
        self.repository = GiteaRepository(gitea, "shop", laptop.folder)
        (laptop.folder / "token").write_text(gitea.token + "\n")
        self.guide = Guide(laptop, "git", laptop.folder, {"https://git.example.com": gitea.url})

    def push(self, word: str, branch: str = "main") -> str:
        return self.repository.push(page(word), f"Say {word}", branch)

    def expect(self, word: str, commit: str) -> dict[str, str]:
        """Waits until Gitea shows the commit's success and visitors get its page. Returns the status."""
        status = self.repository.wait_status(commit, "success", PATIENCE)
        self.visitor.expect(SITE, f"200 {word}\n", PATIENCE)
        return status

    def tried(self) -> list[str]:
        """The commit of each deployment, the oldest first."""
        return [each["source"]["commit"]["id"] for each in sorted(self.laptop.json("deployments", "shop"), key=lambda each: each["number"])]

    def wait_comment(self, number: int, *words: str) -> str:
        def only() -> str | Complaint:
            comments = self.repository.comments(number)
            assert len(comments) <= 1, comments
            return comments[0] if comments and all(word in comments[0] for word in words) else Complaint(comments)

        return wait_until(only, f"the comment to have {words}", seconds=PATIENCE)

    def store(self, *words: str) -> str:
        return next(iter(self.laptop.cloud.machines().values())).run("gulpctl", "--command-timeout=60s", *words).stdout

    def traces(self, copy: str) -> dict[str, list[str]]:
        """The keys, containers and volumes that name a copy. Its secrets are among the keys."""
        machines = self.laptop.cloud.machines().values()

        def containers(machine: LocalMachine) -> list[str]:
            # podman refuses to list while it removes a container.
            script = "podman ps --all --format='{{.Names}}' && echo listed"
            return wait_until(lambda: machine.run("sh", "-c", script, check=False).stdout.split(), "podman's list")

        found = {
            "keys": [key for prefix in ("/megam/", "/app/") for key in self.store("get", "--prefix", "--keys-only", prefix).split()],
            "containers": [name for each in machines for name in containers(each)],
            "volumes": [path.name for each in machines for path in paths_in(each.path("/var/lib/gulpd/agent/volumes"), "*/*")],
        }
        return {kind: ours for kind, names in found.items() if (ours := [name for name in names if copy in name])}

    def print_state(self) -> None:
        for words in ("git show", "deployments", "deployments show", "preview list", "why"):
            done = self.laptop.megam(*words.split(), "shop", code=None)
            print(done.stdout + done.stderr)


@pytest.fixture
def internet(local_cloud: LocalCloud, tmp_path: Path) -> Iterator[Internet]:
    with Internet(tmp_path / "internet").running({}) as internet:
        internet.registry.push("library/busybox")
        yield internet


@pytest.fixture
def gitea(internet: Internet, tmp_path: Path) -> Iterator[GiteaForge]:
    """The machines trust its certificate, as they would a public forge's."""
    identity = Authority(tmp_path / "authority").issue("gitea", (f"IP:{ADDRESS}",))
    internet.give_machines("etc/ssl/certs/ca-certificates.crt", identity.ca.read_text())
    with GiteaForge(ADDRESS, identity) as gitea:
        yield gitea


@pytest.fixture
def journey(laptop: Laptop, internet: Internet, gitea: GiteaForge) -> Iterator[Journey]:
    laptop.set_cloud({"files": str(internet.machine_files)})
    with step("create the cluster"):
        journey = Journey(laptop, internet, gitea)
    yield journey
    journey.print_state()


def follow_pushes(journey: Journey) -> None:
    laptop, guide, repository = journey.laptop, journey.guide, journey.repository
    with step("launch from the URL"):
        one = journey.push("one")
        assert f"https://{SITE}" in guide.type("--token-file")
        status = journey.expect("one", one)
        assert status["context"] == "megam/shop" and status["url"].endswith("/#/deployments/shop/1?organisation=default")

    printed = dict(re.findall(r"(?m)^(URL|Secret): (.+)$", guide.type("git hook")))
    # Gitea has no name server here, so it calls the gateway by its address.
    hook_url = f"https://{journey.visitor.address}{urllib.parse.urlsplit(printed['URL']).path}"
    with step("a lost webhook"):
        repository.add_hook(hook_url, "a wrong secret")
        two = journey.push("two")
        journey.expect("two", two)

    with step("a push with its webhook"):
        repository.add_hook(hook_url, printed["Secret"])
        # From here on only the webhook tells the cluster in time.
        laptop.megam("git", "set", "shop", "--poll", "1h")
        three = journey.push("three")
        assert journey.expect("three", three)["description"] == "deployed as revision 3"

    with step("a broken push"):
        broken = repository.push({"compose.yaml": "services: 7\n"}, "Break the file")
        assert repository.wait_status(broken, "failure", PATIENCE)["url"].endswith("/shop/4?organisation=default")
        assert broken[:8] in guide.type("git show") and broken[:8] in guide.type("megam deployments")
        assert journey.visitor.ask(SITE) == "200 three\n"

    with step("a force push"):
        repository.reset(two)
        repository.push_branch()
        journey.visitor.expect(SITE, "200 two\n", PATIENCE)
        assert journey.tried() == [one, two, three, broken, two]

    with step("two quick pushes"):
        four, five = journey.push("four"), journey.push("five")
        journey.expect("five", five)
        assert journey.tried()[5:] in ([five], [four, five])
        wait_until(lambda: [each["state"] for each in repository.statuses(four)][-1:] != ["pending"], "the first push's last status")


def preview_a_pull_request(journey: Journey) -> None:
    laptop, guide, repository = journey.laptop, journey.guide, journey.repository
    with step("open a pull request"):
        guide.type("preview on")
        guide.type("preview env set")
        draft = journey.push("draft", "feature")
        number = repository.open_pull("feature")
        host = f"preview-{number}--{SITE}"
        assert repository.wait_status(draft, "success", PATIENCE)["context"] == "megam/shop/preview"
        login = dict(re.findall(r"(?m)^(User|Password): (.+)$", guide.type("preview password")))
        assert login["Password"] not in journey.wait_comment(number, f"https://{host}", draft[:8])
        assert host in guide.type("preview list")

    def serves(word: str) -> bool | Complaint:
        basic = base64.b64encode(f"{login['User']}:{login['Password']}".encode()).decode()
        answer = journey.visitor.ask(host, headers={"Authorization": f"Basic {basic}"})
        return answer == f"200 {word}\n" or Complaint(answer)

    def variables(assembly: str) -> list[str]:
        return laptop.megam("exec", "-n", f"{assembly}.web", "--", "sh", "-c", "echo $DB_PASSWORD $TOKEN").stdout.split()

    with step("visit its preview"):
        journey.visitor.expect(host, "401 ", PATIENCE)
        wait_until(lambda: serves("draft"), "the preview's page", seconds=PATIENCE)
        (copy,) = (each["name"] for each in laptop.json("list") if each["name"].startswith("shop--trial-"))
        (password, token), (live_password, live_token) = variables(copy), variables("shop")
        assert (password, live_password) == ("only-for-previews", "of-production") and token != live_token
        assert set(journey.traces(copy)) == {"keys", "containers", "volumes"}

    with step("push to it"):
        final = journey.push("final", "feature")
        repository.wait_status(final, "success", PATIENCE)
        journey.wait_comment(number, f"https://{host}", final[:8])
        wait_until(lambda: serves("final"), "the preview's new page", seconds=PATIENCE)

    with step("close it"):
        repository.close_pull(number)
        journey.wait_comment(number, "The preview was removed.")
        wait_until(lambda: no_complaint(journey.traces(copy)), "nothing to be left of the preview", seconds=PATIENCE)
        wait_until(lambda: not journey.visitor.ask(host).startswith("401 "), "the doors to drop the preview's route")
        assert journey.visitor.ask(SITE) == "200 five\n" and variables("shop") == [live_password, live_token]


def kill_the_leader_during_a_build(journey: Journey) -> None:
    with step("kill the leader during a build"):
        files = page("built") | {"compose.yaml": compose_file(build=".", volumes=["data:/data"]), "Dockerfile": DOCKERFILE}
        commit = journey.repository.push(files, "Build an image")
        wait_until(lambda: "GET /gate" in (journey.internet.folder / "mirror.log").read_text(), "the build's step", seconds=PATIENCE)
        journey.repository.wait_status(commit, "pending", PATIENCE)
        leader = journey.store("get", "--prefix", "/megam/engine/leader/", "--sort-by=CREATE", "--limit=1", "--print-value-only")
        machine = journey.laptop.cloud.machines()[leader.strip()]
        machine.run("systemctl", "kill", "--signal=KILL", "megamd")
        machine.run("systemctl", "stop", "megamd")
        (journey.internet.folder / "site/gate").touch()
        journey.expect("built", commit)
        assert journey.tried().count(commit) == 1


def test_from_a_repositorys_url_to_a_preview(journey: Journey) -> None:
    follow_pushes(journey)
    preview_a_pull_request(journey)
    kill_the_leader_during_a_build(journey)
    with step("stop following"):
        journey.guide.type("git remove")
        assert journey.store("get", "--prefix", "--keys-only", "/megam/git-").split() == []
        assert journey.visitor.ask(SITE) == "200 built\n"
