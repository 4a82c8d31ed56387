"""A real Gitea as a forge, with private repositories in the organisation acme."""

from pathlib import Path
from typing import Any, Self

from bare_repository import BareRepository, Files, git_environment
from certificates import Identity
from gitea_provider import PASSWORD, USER, GiteaProvider
from waiting import Complaint, wait_until

# Gitea would call no private address, and does not know the authority of a test's cluster.
HOOK_SETTINGS = """
[webhook]
ALLOWED_HOST_LIST = *
SKIP_TLS_VERIFY = true
"""


class GiteaForge(GiteaProvider):
    """Its `token` has only the scopes that commit statuses and comments need."""

    token = ""

    def __init__(self, address: str, identity: Identity) -> None:
        super().__init__(address, identity, HOOK_SETTINGS)

    def __enter__(self) -> Self:
        super().__enter__()
        self.token = self.api.ok("POST", f"/users/{USER}/tokens", json={"name": "megam", "scopes": ["write:repository", "write:issue"]})["sha1"]
        return self


class GiteaRepository(BareRepository):
    """A new repository at Gitea, and a developer's clone of it in `folder`."""

    def __init__(self, gitea: GiteaForge, name: str, folder: Path) -> None:
        super().__init__(folder / f"{name}.git", git_environment(folder) | {"GIT_SSL_CAINFO": str(gitea.api.verify)})
        self.api, self.name = gitea.api, f"acme/{name}"
        self.url: str = self.api.ok("POST", "/orgs/acme/repos", json={"name": name, "private": True, "default_branch": "main"})["clone_url"]
        self.git("config", "credential.helper", f"!f() {{ echo username={USER}; echo password={PASSWORD}; }}; f")

    def call(self, method: str, path: str, **options: Any) -> Any:
        return self.api.ok(method, f"/repos/{self.name}{path}", **options)

    def push(self, files: Files, message: str, branch: str = "main") -> str:
        """Commits and pushes by force, and returns the commit's id."""
        commit = self.commit(files, branch, message)
        self.push_branch(branch)
        return commit

    def push_branch(self, branch: str = "main") -> None:
        self.git("push", "--quiet", "--force", self.url, f"refs/heads/{branch}")

    def add_hook(self, url: str, secret: str) -> None:
        settings = {"url": url, "secret": secret, "content_type": "json"}
        self.call("POST", "/hooks", json={"type": "gitea", "active": True, "events": ["push", "pull_request"], "config": settings})

    def open_pull(self, branch: str) -> int:
        # Gitea records a new branch a moment after the push.
        wait_until(lambda: self.api.get(f"/repos/{self.name}/branches/{branch}").ok, f"Gitea to know the branch {branch}")
        return int(self.call("POST", "/pulls", json={"title": branch, "head": branch, "base": "main"})["number"])

    def close_pull(self, number: int) -> None:
        self.call("PATCH", f"/pulls/{number}", json={"state": "closed"})

    def comments(self, number: int) -> list[str]:
        return [comment["body"] for comment in self.call("GET", f"/issues/{number}/comments")]

    def statuses(self, commit: str) -> list[dict[str, str]]:
        """Oldest first, in the form of `git_forge.Repository.statuses`."""
        found = sorted(self.call("GET", f"/statuses/{commit}", params={"limit": 50}), key=lambda each: each["id"])
        return [{"state": each["status"], "context": each["context"], "description": each["description"], "url": each["target_url"]} for each in found]

    def wait_status(self, commit: str, state: str, seconds: float) -> dict[str, str]:
        """Waits until the commit's last status has this state."""

        def last() -> dict[str, str] | Complaint:
            found = self.statuses(commit)
            return found[-1] if found and found[-1]["state"] == state else Complaint(found)

        return wait_until(last, f"the status {state} of {commit}", seconds=seconds)
