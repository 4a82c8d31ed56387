"""The callers that each route of the gateway admits. The tour of test_openapi.py lets every identity try each of its requests first.

The admin's same request then succeeds, so a refusal is never due to a mistake in the request.
"""

from typing import Any

from authenticator import FACTOR
from platform_harness import Client, Platform
from requests import Response

STRANGERS = {"none", "wrong key"}
#: Both have a login. The viewer belongs to the organisation of the tour's assembly, and the other owns another one.
VIEWER, OUTSIDER = "viewer", "another organisation"
SHOP = "/v2/assemblies/{name}"
ORGANISATION = "/v2/organisations/{organisation}"


def _rows(refused: set[str], **paths_by_method: str) -> dict[str, set[str]]:
    return {f"{method} {path}": refused for method, paths in paths_by_method.items() for path in paths.split()}


#: The identities that each operation refuses.
REFUSED = {
    **_rows(set(), GET="/v2/health /v2/openapi.json", POST="/v2/session"),
    # These act on the caller's own things, or leave out those of other organisations.
    **_rows(
        STRANGERS,
        GET="""/v2/assemblies /v2/audit /v2/catalogue /v2/engine /v2/events /v2/keys /v2/nodes /v2/nodes/{node} /v2/organisations
            /v2/overview /v2/queues /v2/requests /v2/search/logs /v2/search/logs/download /v2/search/samples /v2/secrets /v2/session
            /v2/search/logs/around /v2/ssh-keys /v2/stream /v2/top /v2/volumes""",
        POST="/v2/check /v2/convert /v2/keys /v2/ssh-keys", PUT="/v2/session/password /v2/uploads/{id}", DELETE="/v2/session",
    ),
    **_rows(STRANGERS | {OUTSIDER}, GET=f"{SHOP}/backups {SHOP}/trials"),
    **_rows(STRANGERS | {VIEWER, OUTSIDER}, POST=f"{SHOP}/drills", DELETE=f"{SHOP}/trials/{{id}}"),
    **_rows(STRANGERS | {OUTSIDER}, GET="/v2/settings/{name}"),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/volumes/{volume}/exports/{transfer}", PUT="/v2/volumes/{volume}/imports/{transfer}",
        POST="""/v2/instances/{id}/backup /v2/instances/{id}/restore /v2/instances/{id}/keep-data /v2/volumes/{volume}/exports
            /v2/instances/{id}/undo-restore /v2/instances/{id}/repair-backups /v2/volumes/{volume}/imports/{transfer}""",
    ),
    **_rows(set(), GET="/v2/sign-on", POST="/v2/sign-on/start /v2/sign-on/finish"),
    **_rows(
        STRANGERS,
        GET="/v2/sessions", DELETE="/v2/sessions",
        POST=f"{FACTOR} {FACTOR}/confirm {FACTOR}/recovery-codes {FACTOR}/remove /v2/session/approvals /v2/session/identity",
    ),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/sign-on/settings", PATCH="/v2/sign-on/policy", PUT="/v2/sign-on/provider",
        DELETE="/v2/sign-on/provider /v2/sessions/{id} /v2/people/{email}/identity /v2/people/{email}/second-factor",
    ),
    **_rows(STRANGERS | {VIEWER}, POST="/v2/bundles"),
    # A webhook needs a signature in place of a login, which test_git_routes.py tries.
    **_rows(set(), POST="/v2/hooks/{organisation}/{assembly}"),
    **_rows(STRANGERS, GET="/v2/git"),
    **_rows(STRANGERS | {OUTSIDER}, GET=f"/v2/git/{{name}} {SHOP}/previews"),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        POST=f"/v2/git/{{name}}/look /v2/git/{{name}}/hook {SHOP}/preview-password", PATCH=f"{SHOP}/previews",
        PUT=f"/v2/git/{{name}} {SHOP}/previews/{{key}}", DELETE=f"/v2/git/{{name}} {SHOP}/previews/{{key}}",
    ),
    **_rows(STRANGERS, GET="/v2/deployments /v2/activities"),
    **_rows(STRANGERS | {OUTSIDER}, GET="/v2/deployments/{name}/{number}"),
    **_rows(STRANGERS | {VIEWER, OUTSIDER}, POST="/v2/deployments /v2/deployments/plan /v2/deployments/{name}/{number}/cancel /v2/settings/{name}"),
    **_rows(STRANGERS | {VIEWER, OUTSIDER}, POST=f"{SHOP}/commands {SHOP}/commands/input"),
    **_rows(STRANGERS | {OUTSIDER}, GET=f"{SHOP}/routes/log {SHOP}/ways {SHOP}/schedules {SHOP}/workflows"),
    **_rows(STRANGERS | {VIEWER, OUTSIDER}, POST=f"{SHOP}/restart {SHOP}/routes", DELETE=f"{SHOP}/routes"),
    **_rows(STRANGERS | {VIEWER, OUTSIDER}, POST=f"{SHOP}/workflows/{{workflow}}/cancel {SHOP}/workflows/{{workflow}}/run"),
    **_rows(
        STRANGERS | {OUTSIDER},
        GET=f"""{SHOP} {SHOP}/destroy-preview {SHOP}/events {SHOP}/feedback {SHOP}/file {SHOP}/history {SHOP}/logs {SHOP}/logs/download
            {SHOP}/logs/stream {SHOP}/policies {SHOP}/progress {SHOP}/progress/stream {SHOP}/timeline {SHOP}/why /v2/requests/{{id}}
            {ORGANISATION} {ORGANISATION}/authorized_keys {ORGANISATION}/members {SHOP}/rollback-preview""",
        POST=f"{SHOP}/policy-test /v2/logs/stream",
    ),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/catalogue/{organisation}/{name} /v2/people /v2/people/{email}",
        POST=f"""/v2/assemblies {SHOP}/cancel {SHOP}/policies {SHOP}/rollback {SHOP}/scale {SHOP}/start {SHOP}/stop /v2/catalogue
            /v2/instances/{{id}}/move /v2/nodes/{{node}}/adopt /v2/nodes/{{node}}/drain /v2/nodes/{{node}}/retire /v2/organisations
            {ORGANISATION}/grant {ORGANISATION}/revoke {ORGANISATION}/set-quota /v2/people /v2/people/{{email}}/link /v2/plan
            /v2/queues/{{name}}/{{queue}}/discard /v2/queues/{{name}}/{{queue}}/retry /v2/volumes/delete""",
        PUT=f"{SHOP} {SHOP}/policies/{{policy}} {ORGANISATION}/members/{{email}} /v2/secrets/{{name}}/{{secret}}",
        PATCH="/v2/people/{email}",
        DELETE=f"""{SHOP} {SHOP}/policies/{{policy}} /v2/catalogue/{{organisation}}/{{name}} /v2/keys/{{id}} /v2/nodes/{{node}}
            /v2/nodes/{{node}}/drain {ORGANISATION} {ORGANISATION}/members/{{email}} /v2/people/{{email}} /v2/queues/{{name}}/{{queue}}
            /v2/secrets/{{name}}/{{secret}} /v2/ssh-keys/{{id}}""",
    ),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/cloud-kinds /v2/clouds /v2/machines /v2/machines/{machine} /v2/pools /v2/pools/{pool}",
        POST="""/v2/clouds/{cloud}/check /v2/machines/{machine}/adopt /v2/machines/{machine}/delete /v2/pools/{pool}/plan
            /v2/pools/{pool}/set""",
        PUT="/v2/clouds/{cloud}", DELETE="/v2/clouds/{cloud} /v2/pools/{pool}",
    ),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/clusters /v2/clusters/{cluster} /v2/clusters/{cluster}/machines",
        POST="/v2/clusters /v2/clusters/{cluster}/entry", DELETE="/v2/clusters/{cluster}",
    ),
    **_rows(STRANGERS | {VIEWER, OUTSIDER}, POST="/v2/join-lines"),
    **_rows(STRANGERS, GET="/v2/routes /v2/domain /v2/certificates /v2/route-authority"),
    **_rows(set(), GET="/v2/authority /v2/recovery"),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/rollout /v2/offsite /v2/network /v2/checks /v2/builder", POST="/v2/builder/renew /v2/upgrade /v2/reboot /v2/offsite/backup /v2/offsite/drill /v2/offsite/automatic /v2/recovery/key /v2/errands/{errand}",
        PUT="/v2/offsite /v2/offsite/drills", DELETE="/v2/rollout /v2/offsite /v2/offsite/automatic", PATCH="/v2/network",
    ),
    **_rows(STRANGERS, GET="/v2/registries /v2/status /v2/what-if /v2/incidents /v2/channels"),
    **_rows(STRANGERS | {OUTSIDER}, GET="/v2/incidents/{incident}"),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/metrics", POST="/v2/incidents/{incident}/silence /v2/channels /v2/channels/{channel}/test", DELETE="/v2/channels/{channel}",
    ),
    **_rows(STRANGERS | {VIEWER, OUTSIDER}, POST="/v2/registries", DELETE="/v2/registries/{registry}"),
    **_rows(
        STRANGERS | {VIEWER, OUTSIDER},
        GET="/v2/acme", POST="/v2/certificates /v2/hosts/{host}/release /v2/hosts/{host}/renew /v2/route-authority/rotate",
        PUT="/v2/acme /v2/domain", DELETE="/v2/acme /v2/certificates/{certificate}",
    ),
}  # fmt: skip

#: Without an organisation in the body, these would act in the caller's own.
NAMING_THEIR_ORGANISATION = {"POST /v2/assemblies", "POST /v2/catalogue", "POST /v2/plan", "PUT /v2/secrets/{name}/{secret}"}
NAMING_THEIR_ORGANISATION |= {"POST /v2/certificates", "POST /v2/registries", "POST /v2/channels"}
NAMING_THEIR_ORGANISATION |= {"POST /v2/deployments", "POST /v2/deployments/plan", "POST /v2/settings/{name}", "PUT /v2/git/{name}"}


class Probes:
    """Tries requests as each identity, and collects what contradicts `REFUSED`."""

    def __init__(self, platform: Platform) -> None:
        platform.admin.ok("POST", "/v2/organisations", json={"name": "elsewhere"})
        self.clients = {"none": Client(platform.url), "wrong key": Client(platform.url, platform.admin.token[:-4] + "0000")}
        for name, organisation, role in ((VIEWER, "default", "viewer"), (OUTSIDER, "elsewhere", "owner")):
            email = f"{role}@probes.example"
            platform.admin.ok("POST", "/v2/people", json={"email": email, "organisation": organisation, "role": role})
            self.clients[name] = platform.client(email)
        self.assembly = platform.site.name("shop")
        self.tried: set[str] = set()
        self.faults: list[str] = []

    def attempt(self, line: str, path: str, query: dict[str, Any], body: dict | None) -> None:
        if line in self.tried or line not in REFUSED:
            return
        self.tried.add(line)
        method = line.split()[0]
        if line in NAMING_THEIR_ORGANISATION:
            body = {**body, "organisation": "default"}
        for name, client in self.clients.items():
            is_refused = name in REFUSED[line]
            # A permitted change would disturb the tour.
            if not is_refused and method != "GET":
                continue
            with client.request(method, path, params=query, json=body, stream=True) as answer:
                expected = (200,) if not is_refused else (401,) if name in STRANGERS else (403, 404)
                # A plan tells an outsider that the name is taken, as a launch would.
                expected += (409,) if (line, name) == ("POST /v2/plan", OUTSIDER) else ()
                # Only a created cluster has these.
                expected += (404,) if line in ("GET /v2/authority", "GET /v2/recovery") else ()
                is_stream = "event-stream" in answer.headers.get("Content-Type", "")
                if answer.status_code not in expected:
                    self.faults.append(f"{line} by {name}: {answer.status_code} {'' if is_stream else answer.text[:200]}")
                elif answer.ok and not is_stream and name != VIEWER and self._reveals(line, answer):
                    self.faults.append(f"{line} shows another organisation's things to {name}")

    def _reveals(self, line: str, answer: Response) -> bool:
        if line != "GET /v2/audit":
            return self.assembly in answer.text
        # The audit rightly lists the outsider's own attempts on the assembly.
        return not all("owner@probes.example" in str(item) or "elsewhere" in str(item) for item in answer.json()["items"])
