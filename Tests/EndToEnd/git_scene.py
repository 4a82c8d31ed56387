"""A site whose assemblies follow the repositories of forges on loopback, and small projects for them."""

import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from deployment_client import Followed
from git_forge import Forge, Repository
from harness import Processes, Server, clean_environment
from hosts import Host
from identity import can_reach, give_to_user, ordinary_user
from launch_harness import LEASE_SECONDS, Answer, Programs, Site, process_environment, running_site
from platform_harness import Client, Platform
from waiting import LIMIT_SECONDS, Complaint, wait_until


def app(word: str, **fields: Any) -> str:
    """A megam.yaml whose process `web` sleeps and is ready at once. `fields` are in the file's spelling, with _ for -."""
    web = {"command": "sleep 9000", "env": {"WORD": word}, "files": "site", "ready-after": "10ms", "update": {"stable-for": "0s"}}
    return json.dumps({"name": "shop", "components": {"web": web | {name.replace("_", "-"): value for name, value in fields.items()}}})


def project(word: str, folder: str = "") -> dict[str, str]:
    """The files of `app`, whose `index.txt` has the word too."""
    return {str(Path(folder, "megam.yaml")): app(word), str(Path(folder, "site/index.txt")): word}


class GitUser:
    """The admin's steps with git sources, through the gateway of the scene that inherits them."""

    admin: Client
    programs: Programs
    processes: Processes
    #: The scene closes it at its end.
    cleanup: contextlib.ExitStack
    #: The place of the forges; None for loopback.
    forge_host: Host | None = None
    #: The time that a deployment may take.
    deploy_seconds: float = LIMIT_SECONDS

    def forge(self, kind: str = "github") -> Forge:
        """Starts another forge, which ends with the scene."""
        return self.cleanup.enter_context(Forge(self.processes.directory, kind, self.forge_host))

    def megam(self, *words: object, expect: int | None = 0, token: str | None = None, key: str | None = None) -> Answer:
        """Its exit code must be `expect`, unless that is None. `token` is the forge's, and `key` replaces the admin's login."""
        environment = clean_environment(GULP_CREDENTIALS="none", MEGAM_GATEWAY=self.admin.url, MEGAM_KEY=key or self.admin.token)
        environment.pop("MEGAM_GIT_TOKEN", None)
        if token is not None:
            environment["MEGAM_GIT_TOKEN"] = token
        done = subprocess.run(
            [self.programs.megam, *map(str, words)], cwd=self.processes.directory, env=environment, stdin=subprocess.DEVNULL,
            capture_output=True, text=True, timeout=self.deploy_seconds,
        )  # fmt: skip
        answer = Answer(done.returncode, done.stdout, done.stderr)
        assert expect in (None, answer.code), f"megam {words} ended with {answer.code}, not with {expect}:\n{answer.text[-3000:]}"
        return answer

    def follow(self, repository: Repository, name: str, *flags: str, expect: int | None = 0) -> Answer:
        """Runs `megam deploy URL --json` with the forge's token. The source polls every 2 s, unless the flags choose."""
        poll = [] if any(flag.startswith("--poll") for flag in flags) else ["--poll", "2s"]
        return self.megam("deploy", repository.url, "--name", name, "--json", *poll, *flags, expect=expect, token=repository.forge.token)

    def source(self, name: str) -> dict[str, Any]:
        return dict(self.admin.ok("GET", f"/v2/git/{name}"))

    def deployments(self, name: str) -> list[dict[str, Any]]:
        """The newest first."""
        return self.admin.items("/v2/deployments", assembly=name)

    def wait_commit(self, name: str, commit: str, state: str = "succeeded") -> dict[str, Any]:
        """Waits until the commit's newest deployment has ended in this state, and returns it."""

        def ended() -> dict[str, Any] | Complaint:
            source = self.admin.get(f"/v2/git/{name}").json()
            found = [each for each in self.deployments(name) if each["source"].get("commit", {}).get("id") == commit]
            if not found or "endedAt" not in found[0]:
                return Complaint(found[:1] or source)
            if found[0]["state"] == state:
                return found[0]
            is_final = source.get("isDeployed") and source.get("deployment") == found[0]["number"]
            assert not is_final, f"the deployment is not {state}: {found[0]}\n{self.log(name, found[0]['number'])[-3000:]}"
            return Complaint(found[0])

        return wait_until(ended, f"the deployment of {commit} to be {state}", seconds=self.deploy_seconds)

    def log(self, name: str, number: int) -> str:
        """The lines that a deployment has so far."""
        followed, count = Followed(self.admin, {"assembly": name, "number": number}), -1
        while count < len(followed.lines):
            count = len(followed.lines)
            if followed.read():
                break
        return "\n".join(followed.texts)

    def forget(self, name: str) -> None:
        """Removes the source and destroys the assembly, as far as they exist."""
        if self.admin.get(f"/v2/git/{name}").status_code != 404:
            self.megam("git", "remove", name)
        if self.admin.get(f"/v2/assemblies/{name}").status_code != 404:
            self.megam("destroy", name, "--volumes", "--wait")


class GitSite(GitUser):
    """A site with an agent that is not root, two engines that open incidents soon, and a gateway."""

    def __init__(self, platform: Platform, cleanup: contextlib.ExitStack) -> None:
        self.platform, self.site, self.admin, self.cleanup = platform, platform.site, platform.admin, cleanup
        self.programs, self.processes = self.site.programs, self.site.processes

    def file(self, name: str, path: str) -> bytes:
        """Reads from the `files` of the assembly's running instance."""

        def folder() -> str | Complaint:
            reports = [entry.value for key, entry in self.site.keys("/megam/reports/").items() if f"/{name}." in key]
            found = [process_environment(each.get("pid")).get("MEGAM_FILES") for each in reports if each["state"] == "running"]
            return next(filter(None, found), Complaint(reports))

        return Path(wait_until(folder, f"an instance of {name} with files"), path).read_bytes()


@contextlib.contextmanager
def running_git_site(server: Server, programs: Programs, processes: Processes) -> Iterator[GitSite]:
    def prepare(site: Site) -> None:
        for engine in site.engines:
            engine.flags = ("--incident-after", "2s")

    give_to_user(processes.directory)
    with contextlib.ExitStack() as cleanup:
        # The first test may be root's, and the later ones could not stop or read its programs.
        with ordinary_user() if can_reach(programs.gulpd) else contextlib.nullcontext():
            site = cleanup.enter_context(running_site(server, programs, processes, prepare, agents=1, lease=30, engine_lease=LEASE_SECONDS))
            scene = GitSite(cleanup.enter_context(Platform(site)), cleanup)
        yield scene
