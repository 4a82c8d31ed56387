"""Strict fakes of the APIs of GitHub, GitLab and Gitea, written from their documents. They have the calls of statuses and previews."""

import itertools
import json
import re
import threading
import urllib.parse
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from bare_repository import BareRepository

PREFIXES = {"github": "/api/v3", "gitlab": "/api/v4", "gitea": "/api/v1"}
STATES = {state: state for state in ("pending", "success", "failure", "error")}
GITLAB_STATES = {"pending": "pending", "running": "pending", "success": "success", "failed": "failure", "canceled": "error"}


class Refusal(Exception):
    """An error of the forge. With `is_fair`, a correct client can get it too."""

    def __init__(self, status: int, message: str, is_fair: bool = False) -> None:
        super().__init__(message)
        self.status, self.is_fair = status, is_fair


class Moved(Exception):
    """The repository has another name now."""

    def __init__(self, status: int, path: str) -> None:
        super().__init__(path)
        self.status, self.path = status, path


class Request(NamedTuple):
    method: str
    path: str
    query: dict[str, str]
    #: The names are in lower case.
    headers: dict[str, str]
    body: bytes


@dataclass
class Pull:
    number: int
    branch: str
    is_fork: bool
    is_open: bool = True
    is_of_bot: bool = False
    #: The texts by their ids, oldest first.
    comments: dict[int, str] = field(default_factory=dict)


@dataclass
class Project:
    """The records that a forge keeps beside a repository."""

    id: int
    repository: BareRepository
    pulls: dict[int, Pull] = field(default_factory=dict)
    #: Those of each commit, oldest first, with the forge's own word as `state`.
    statuses: dict[str, list[dict[str, str]]] = field(default_factory=dict)
    #: The token's role at GitLab. By default only a Maintainer may set a status on the default branch.
    role: str = "Maintainer"


def pull_ref(kind: str, number: int) -> str:
    return f"refs/{'merge-requests' if kind == 'gitlab' else 'pull'}/{number}/head"


class ForgeAPI:
    """Answers one request at a time. Hold `lock` to read or change a project from another thread."""

    def __init__(self, kind: str) -> None:
        self.kind, self.is_gitlab = kind, kind == "gitlab"
        self.projects: dict[str, Project] = {}
        #: The present names of the projects that were renamed.
        self.renamed: dict[str, str] = {}
        self.lock = threading.Lock()
        self._comment_ids = itertools.count(5_000_000_001)

    def answer(self, request: Request, token: str) -> tuple[int, Any]:
        """Returns the status and the JSON, or raises a Refusal."""
        prefix = PREFIXES.get(self.kind)
        if not prefix or not request.path.startswith(f"{prefix}/"):
            raise Refusal(404, "Not Found", is_fair=True)
        if not request.headers.get("user-agent"):
            raise Refusal(403, "the request has no User-Agent")
        if self._token_in(request.headers) != token:
            raise Refusal(401, "Bad credentials", is_fair=True)
        named = re.fullmatch(r"/projects/([^/]+)(.*)" if self.is_gitlab else r"/(?:repos|repositories)/(\d+(?=/|$)|[^/]+/[^/]+)(.*)", request.path.removeprefix(prefix))
        if not named:
            raise Refusal(404, "Not Found")
        name = urllib.parse.unquote(named[1])
        with self.lock:
            name = next((known for known, project in self.projects.items() if str(project.id) == name), name)
            if name in self.renamed:
                raise self._redirect(request, self.renamed[name], named[2])
            if name not in self.projects:
                raise Refusal(404, "Not Found", is_fair=True)
            return self._route(request, self.projects[name], named[2])

    def _redirect(self, request: Request, name: str, rest: str) -> Exception:
        if self.is_gitlab and request.method != "GET":
            return Refusal(405, "Non GET methods are not allowed for moved projects", is_fair=True)
        number = self.projects[name].id
        place = {"github": f"/repositories/{number}", "gitlab": f"/projects/{number}", "gitea": f"/repos/{name}"}[self.kind]
        query = f"?{urllib.parse.urlencode(request.query)}" if request.query else ""
        return Moved(301 if request.method == "GET" else 307, f"{PREFIXES[self.kind]}{place}{rest}{query}")

    def _token_in(self, headers: Mapping[str, str]) -> str:
        if self.is_gitlab and "private-token" in headers:
            return headers["private-token"]
        scheme, _, token = headers.get("authorization", "").partition(" ")
        if scheme not in (["Bearer"] if self.is_gitlab else ["Bearer", "token"]):
            raise Refusal(401, "the request has no login of this forge's form")
        return token

    def _route(self, request: Request, project: Project, path: str) -> tuple[int, Any]:
        pulls = "/merge_requests" if self.is_gitlab else "/pulls"
        comments = r"/merge_requests/(\d+)/notes" if self.is_gitlab else r"/issues/(\d+)/comments"
        editing = rf"PUT {comments}/(\d+)" if self.is_gitlab else r"PATCH /issues/comments/()(\d+)"
        call = f"{request.method} {path}"
        if call == "GET ":
            return 200, {"id": project.id, "default_branch": "main"}
        if found := re.fullmatch("POST /statuses/([0-9a-f]{40})", call):
            return 201, self._add_status(request, project, found[1])
        if self.kind == "gitea" and (found := re.fullmatch("GET /git/commits/([0-9a-f]{40})", call)):
            if not project.repository.find(found[1]):
                raise Refusal(404, "Not Found", is_fair=True)
            return 200, {"sha": found[1]}
        if call == f"GET {pulls}":
            return 200, self._list_pulls(request, project)
        if found := re.fullmatch(rf"GET {pulls}/(\d+)", call):
            return 200, self._describe(project, [self._pull(project, found[1])])[0]
        if found := re.fullmatch(f"GET {comments}", call):
            return 200, self._list_comments(request, self._pull(project, found[1]))
        if found := re.fullmatch(f"POST {comments}", call):
            return 201, self._write_comment(request, self._pull(project, found[1]), next(self._comment_ids))
        if found := re.fullmatch(editing, call):
            among = [self._pull(project, found[1])] if found[1] else project.pulls.values()
            for pull in among:
                if int(found[2]) in pull.comments:
                    return 200, self._write_comment(request, pull, int(found[2]))
            raise Refusal(404, "Not Found", is_fair=True)
        raise Refusal(404, "no such method or path")

    def _invalid(self, message: str) -> Refusal:
        return Refusal(400 if self.is_gitlab else 422, message)

    def _fields(self, request: Request, needed: str, *optional: str) -> dict[str, str]:
        if not request.headers.get("content-type", "").startswith("application/json"):
            raise Refusal(415, "the body is not marked as JSON")
        try:
            fields = json.loads(request.body)
        except ValueError:
            raise Refusal(400, "Problems parsing JSON") from None
        if not isinstance(fields, dict) or not fields.get(needed):
            raise self._invalid(f"{needed} is missing")
        if wrong := [name for name, value in fields.items() if name not in (needed, *optional) or not isinstance(value, str)]:
            raise self._invalid(f"unknown or wrong fields: {wrong}")
        return fields

    def _add_status(self, request: Request, project: Project, commit: str) -> dict[str, Any]:
        naming = "name" if self.is_gitlab else "context"
        fields = self._fields(request, "state", naming, "description", "target_url")
        state, context, description, url = fields["state"], fields.get(naming, "default"), fields.get("description", ""), fields.get("target_url", "")
        if state not in (GITLAB_STATES if self.is_gitlab else STATES):
            raise self._invalid(f"{state} is no state")
        if len(description) > (140 if self.kind == "github" else 255):
            raise self._invalid("description is too long")
        if url and not url.startswith(("http://", "https://")):
            raise self._invalid("target_url must use http(s) scheme")
        if not project.repository.find(commit):
            raise Refusal({"github": 422, "gitlab": 404, "gitea": 500}[self.kind], f"No commit found for SHA: {commit}", is_fair=self.kind == "gitea")
        if self.is_gitlab and project.role == "Developer" and commit == project.repository.git("rev-parse", "main"):
            raise Refusal(403, "403 Forbidden", is_fair=True)
        statuses = project.statuses.setdefault(commit, [])
        last = [each["state"] for each in statuses if each["context"] == context][-1:]
        if self.is_gitlab and (last, state) in [(["pending"], "pending"), (["running"], "pending"), (["running"], "running")]:
            raise Refusal(400, f"Cannot transition status from :{last[0]}", is_fair=True)
        statuses.append({"state": state, "context": context, "description": description, "url": url})
        return {"id": len(statuses), "state" if self.kind == "github" else "status": state}

    def _page(self, request: Request, items: list[Any], *filters: str) -> list[Any]:
        sizing = "limit" if self.kind == "gitea" else "per_page"
        if wrong := request.query.keys() - {"page", sizing, *filters}:
            raise self._invalid(f"unknown parameters: {sorted(wrong)}")
        page, size = request.query.get("page", "1"), request.query.get(sizing, "20" if self.is_gitlab else "30")
        if not re.fullmatch(r"[1-9]\d* [1-9]\d*", f"{page} {size}"):
            raise self._invalid("the page and its size count from 1")
        count = min(int(size), 50 if self.kind == "gitea" else 100)
        return items[(int(page) - 1) * count : int(page) * count]

    def _state(self, is_open: bool) -> str:
        return ("opened" if self.is_gitlab else "open") if is_open else "closed"

    def _list_pulls(self, request: Request, project: Project) -> list[dict[str, Any]]:
        state = request.query.get("state", "all" if self.is_gitlab else "open")
        if state not in ("all", self._state(True), self._state(False)):
            raise self._invalid(f"{state} is no state")
        chosen = [pull for pull in reversed(project.pulls.values()) if state in ("all", self._state(pull.is_open))]
        return self._describe(project, self._page(request, chosen, "state"))

    def _pull(self, project: Project, number: str) -> Pull:
        if int(number) not in project.pulls:
            raise Refusal(404, "Not Found", is_fair=True)
        return project.pulls[int(number)]

    def _describe(self, project: Project, pulls: list[Pull]) -> list[dict[str, Any]]:
        heads = project.repository.git("rev-parse", *(pull_ref(self.kind, pull.number) for pull in pulls)).split() if pulls else []
        described: list[dict[str, Any]] = []
        for pull, head in zip(pulls, heads, strict=True):
            # The id is never the number, and a client must not take one for the other.
            common = {"id": 900_000 + pull.number, "state": self._state(pull.is_open), "title": f"Merge {pull.branch}"}
            origin = project.id + 1_000 * pull.is_fork
            if self.is_gitlab:
                author = {"username": f"project_{project.id}_bot_1a2b" if pull.is_of_bot else "developer"}
                sides = {"source_branch": pull.branch, "source_project_id": origin, "target_branch": "main", "target_project_id": project.id}
                described.append({**common, "iid": pull.number, "sha": head, "author": author, **sides})
            else:
                ends = {"head": {"ref": pull.branch, "sha": head, "repo": {"id": origin}}, "base": {"ref": "main", "repo": {"id": project.id}}}
                user = {"login": "dependabot[bot]", "type": "Bot"} if pull.is_of_bot else {"login": "developer", "type": "User"}
                described.append({**common, "number": pull.number, "user": user, **ends})
        return described

    def _list_comments(self, request: Request, pull: Pull) -> list[dict[str, Any]]:
        comments = [{"id": number, "body": text} for number, text in pull.comments.items()]
        # Gitea gives all comments on every page.
        if self.kind == "gitea":
            return comments
        if not self.is_gitlab:
            return self._page(request, comments)
        return self._page(request, comments if request.query.get("sort") == "asc" else comments[::-1], "sort", "order_by")

    def _write_comment(self, request: Request, pull: Pull, number: int) -> dict[str, Any]:
        pull.comments[number] = self._fields(request, "body")["body"]
        return {"id": number, "body": pull.comments[number]}
