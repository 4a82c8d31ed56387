"""A secret input stays sealed and hidden in every field of a specification, or its launch is refused: docs/reference/secrets.md."""

import json
import re
import secrets
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from generated_values import GENERATED, password_hash, placeholder
from live_folder import paths_in
from test_sealing import assert_nowhere, contents
from test_secure_components import running  # noqa: F401
from test_walls import CONTAINER, walls  # noqa: F401
from waiting import wait_until
from walls_scene import BACKUP, QUICK, Walls

pytestmark = [pytest.mark.long("walls"), pytest.mark.needs_root("the agents change users"), pytest.mark.gulpd_only("etcd has no secure clusters")]

MARKER = f"marker{secrets.token_hex(8)}"
S = "${password}"
SAY = ["sh", "-c", 'echo "cannot use $0"; exit 1', S]
S3 = {**BACKUP, "to": "s3:http://127.0.0.1:1/bucket", "access-key": {"secret": "a"}, "secret-key": {"secret": "b"}}
SCALE = {"metric": "cpu", "target": 1, "minimum": 1, "maximum": 2}


def policy(**fields: Any) -> dict[str, Any]:
    return {"top": {"policies": {"p": {"components": ["main"], **fields}}}}


def backup(base: dict[str, Any] = BACKUP, **fields: Any) -> dict[str, Any]:
    return {"volumes": ["data"], "backup": {**base, **fields}}


#: These fields keep the secret. Each is in a component of its own that fails, and quotes it where it can.
KEPT = {
    "command": {"command": [f"/{S}"]},
    "arguments": {"command": SAY},
    "environment": {"command": ["sh", "-c", 'echo "A=$A" | tee "$MEGAM_OUTPUTS"; sleep 1; exit 1'], "env": {"A": S}},
    "workingDirectory": {"working-directory": f"/{S}"},
    "health.command": {"health": {"command": SAY, "interval": "200ms", "grace": "0s"}},
    "health.path": {"ports": ["http"], "health": {"http": f"/{S}", "interval": "200ms", "grace": "0s"}},
    "health.host": {"ports": ["http"], "health": {"http": "/", "host": S, "interval": "200ms", "grace": "0s"}},
    "health.headers": {"ports": ["http"], "health": {"http": "/", "headers": {"A": S}, "interval": "200ms", "grace": "0s"}},
    "primary.check.command": {"primary": {"command": SAY}},
    "primary.check.path": {"ports": ["http"], "primary": {"http": f"/{S}"}},
    "primary.check.host": {"ports": ["http"], "primary": {"http": "/", "host": S}},
    "primary.check.headers": {"ports": ["http"], "primary": {"http": "/", "headers": {"A": S}}},
    "primary.handOver": {"primary": {"command": ["false"], "hand-over": SAY}},
    "offer.environment": {"command": SAY, "offer": {"env": {"A": S}}},
    "backup.before": backup(before=["sh", "-c", 'touch "$MEGAM_VOLUME_DATA/row"; test ! -e broken || { echo "cannot use $0"; exit 1; }', S]),
    "volumes.path": {**CONTAINER, "command": SAY, "volumes": {"data": f"/{S}"}},
    "routes.password.hash": {"command": SAY, "ports": ["http"], "routes": [{"host": "fields.example", "password": S}]},
    "container.image": {"image": f"localhost/{S}", "pull": "always"},
    "container.options.postStart.command": {**CONTAINER, "options": {"post-start": [{"command": SAY}]}},
    "container.options.postStart.environment": {**CONTAINER, "options": {"post-start": [{"command": ["sh", "-c", "env; exit 1"], "env": {"A": S}}]}},
    "container.options.preStop.command": {**CONTAINER, "command": SAY, "options": {"pre-stop": [{"command": SAY}]}},
    "container.options.preStop.environment": {**CONTAINER, "command": SAY, "options": {"pre-stop": [{"command": ["env"], "env": {"A": S}}]}},
}
#: A launch with the secret in one of these is refused, for that or because the field takes no such text. Some take no input at all.
REFUSED = {
    "top.name": {"top": {"name": S}},
    "name": {"top": {"components": {S: {"command": "true"}}}},
    "user": {"user": S},
    "aliases": {"aliases": [S], "top": {"names": True}},
    "networks": {"networks": [S], "image": "a", "network": "bridge", "top": {"names": True}},
    "dependsOn": {"depends-on": [S]},
    "stopSignal": {"stop-signal": S},
    "binds.component": {"binds": [S]},
    "binds.signal": {"binds": {"main": S}},
    "requirements.zone": {"requirements": {"zone": S}},
    "requirements.labels": {"requirements": {"labels": {"disk": S}}},
    "requirements.machine": {"requirements": {"machine": S}},
    "health.port": {"health": {"tcp": S}},
    "primary.check.port": {"primary": {"tcp": S}},
    "offer.organisations": {"offer": {"organisations": [S]}},
    "ports.name": {"ports": [S]},
    "volumes.name": {"volumes": [S]},
    "secrets.variable": {"secrets": {S: {"secret": "a"}}},
    "secrets.location": {"secrets": {"A": {"secret": S}}},
    "routes.host": {"ports": ["http"], "routes": [f"{S}.example"]},
    "routes.path": {"ports": ["http"], "routes": [f"shop.example/{S}"]},
    "routes.port": {"ports": ["http"], "routes": [{"host": "shop.example", "port": S}]},
    "routes.redirectTo": {"ports": ["http"], "routes": [{"host": "shop.example", "redirect-to": f"{S}.example"}]},
    "routes.allowFrom": {"ports": ["http"], "routes": [{"host": "shop.example", "allow-from": [S]}]},
    "routes.password.user": {"ports": ["http"], "routes": [{"host": "shop.example", "user": S, "password": "p" * 16}]},
    "schedule.cron": {"kind": "job", "schedule": S},
    "schedule.timeZone": {"kind": "job", "schedule": {"cron": "@daily", "time-zone": S}},
    "archive.reads": {"volumes": ["data"], "archive": {"reads": S}},
    "backup.schedule": backup(schedule=S),
    "backup.timeZone": backup(**{"time-zone": S}),
    "backup.to": backup(S3, to=f"s3:http://127.0.0.1:1/{S}"),
    "backup.region": backup(S3, region=S),
    "backup.password": backup(password={"secret": S}),
    "backup.accessKey": backup(S3, **{"access-key": {"secret": S}}),
    "backup.secretKey": backup(S3, **{"secret-key": {"secret": S}}),
    "backup.volumes.name": backup(volumes=[S]),
    "backup.volumes.copy": backup(before=["true"], volumes={"data": S}),
    "container.networkOwner": {**CONTAINER, "network": f"component:{S}"},
    "container.mounts.path": {**CONTAINER, "env": {"A": "a"}, "mounts": {f"/{S}": {"variable": "A"}}},
    "container.mounts.file": {**CONTAINER, "mounts": {"/a": S}},
    "container.mounts.variable": {**CONTAINER, "mounts": {"/a": {"variable": S}}},
    "container.mounts.volume": {**CONTAINER, "mounts": {"/a": {"volume": S}}},
    "container.mounts.nodePath": {**CONTAINER, "mounts": {"/a": {"node": f"/{S}"}}},
    "awaitsStartOf": {"only-started": [S]},
    **{
        f"container.options.{name}": {**CONTAINER, "options": options}
        for name, options in {
            "hostname": {"hostname": S}, "tmpfs": {"tmpfs": {"/a": f"size={S}"}}, "ulimits.name": {"ulimits": {S: 1}}, "sysctls": {"sysctls": {"a": S}},
            "groupAdd": {"group-add": [S]}, "capDrop": {"cap-drop": [S]}, "capAdd": {"cap-add": [S]}, "securityOpt": {"security-opt": [S]},
            "extraHosts": {"extra-hosts": [f"{S}:10.0.0.1"]}, "dns": {"dns": [S]}, "dnsSearch": {"dns-search": [S]}, "dnsOpt": {"dns-opt": [S]},
            "devices": {"devices": [f"/{S}"]}, "nodeNamespaces": {"node-namespaces": [S]},
        }.items()
    },  # fmt: skip
    **{
        f"container.options.{name}.{field}": {**CONTAINER, "options": {option: [{"command": ["true"], **settings}]}}
        for name, option in [("postStart", "post-start"), ("preStop", "pre-stop")]
        for field, settings in [("user", {"user": S}), ("workingDirectory", {"working-directory": f"/{S}"})]
    },
    "container.imageBuild.dockerfile": {"build": {"context": "context", "dockerfile": S}},
    "container.imageBuild.target": {"build": {"context": "context", "target": S}},
    **{
        f"container.imageBuild.contexts.{name}": {"build": {"context": "context", "contexts": contexts}}
        for name, contexts in {"name": {S: "context"}, "image": {"a": f"docker-image://{S}"}, "component": {"a": f"service:{S}"}}.items()
    },
    "top.policies.name": {"top": {"policies": {S: {"heal": {}}}}},
    "top.policies.components": policy(components=[S], heal={}),
    "top.policies.place.by": policy(spread=S),
    "top.policies.scale.metric": policy(scale={**SCALE, "metric": S}),
    **{
        f"top.policies.scale.schedules.{name}": policy(scale={**SCALE, "schedules": [{"from": "08:00", "until": "09:00", "minimum": 1, field: value}]})
        for name, field, value in [("from", "from", S), ("until", "until", S), ("days", "days", [S]), ("timeZone", "time-zone", S)]
    },
}
#: The platform writes these itself: digests, names of inputs and variables, and the note of a revision.
DERIVED = """files.digest container.digest container.imageId container.imageBuild.architecture container.imageBuild.context.digest
    container.imageBuild.contexts.folder.digest
    container.imageBuild.archive.digest volumes.content.digest volumes.holder binds.replicasOf templatedVariables top.givenInputs top.revision"""
#: These have tests of their own: the inputs below, builds in test_compose.py and test_buildkit.py, and templates in test_sealing.py.
ELSEWHERE = "top.inputs container.imageBuild.args container.imageBuild.inline container.imageBuild.secretTexts scriptInputs top.outputs top.workflows"
#: A setting's value is among the inputs. These fields only name things, and no file can put an input into them.
ELSEWHERE += "".join(f" top.settings.variables.{name}" for name in ("name", "component", "storedSecret", "addedTo", "replacesFileOf"))
ELSEWHERE += "".join(f" top.settings.backups.{name}" for name in ("component", "schedule", "volumes"))
#: No file can put an input into a drill's command either. test_rehearsal_orders.py shows who may read it.
ELSEWHERE += " top.settings.drill.command.component top.settings.drill.command.words"


def text_fields(schema: dict[str, Any], known: dict[str, Any], path: str = "") -> Iterator[str]:
    """The paths of all fields that hold free text."""
    if path == "top.revision":
        yield path
        return
    if "$ref" in schema:
        schema = known[schema["$ref"].rsplit("/", 1)[1]]
    if schema.get("type") == "string" and "enum" not in schema:
        yield path.removeprefix("top.components.")
    for inner in (schema.get("items"), schema.get("additionalProperties"), *schema.get("anyOf", []), *schema.get("allOf", [])):
        if isinstance(inner, dict):
            yield from text_fields(inner, known, path)
    for name, inner in schema.get("properties", {}).items():
        yield from text_fields(inner, known, f"{path}.{name}")


def test_every_text_field_has_a_row(walls: Walls) -> None:  # noqa: F811
    known = json.loads(walls.admin.get("/v2/openapi.json"))["components"]["schemas"]
    fields = set(text_fields(known["AssemblySpecification"], known, "top"))
    assert fields == {*KEPT, *REFUSED, *DERIVED.split(), *ELSEWHERE.split()}


def stored_specification(walls: Walls, name: str) -> dict[str, Any]:  # noqa: F811
    """The specification with its secrets, and without the notes on how it came about."""
    stored = json.loads(walls.scene.megam("show", name, "-o", "json"))["specification"]
    return {field: value for field, value in stored.items() if field not in ("revision", "givenInputs")}


@pytest.mark.parametrize("origin", ["given", "generated"])
def test_a_secret_in_any_field_is_in_effect_and_found_nowhere(walls: Walls, tmp_path: Path, origin: str) -> None:  # noqa: F811
    own, is_generated = f"fields-{origin}", origin == "generated"
    operator, viewer = walls.person(own), walls.person(own, "viewer")
    walls.admin("organisations", "grant", own, "container-engine", "root")
    (walls.folder / "context").mkdir(exist_ok=True)
    (walls.folder / "context/Dockerfile").write_text("FROM localhost/busybox\n")

    def send(verb: str, components: dict[str, Any], top: dict[str, Any], succeeds: bool | None, given: str = "" if is_generated else MARKER) -> str:
        components = {name: {"command": ["sleep", "3000"], **QUICK, **fields} for name, fields in components.items()}
        inputs = {"password": {"generate": True} if is_generated else None}
        file = operator.write({"name": own, "inputs": inputs, "components": components, **top})
        said = operator(verb, file, *(["--input", f"password={given}"] if given else []), succeeds=succeeds)
        # The value of a refused launch is stored nowhere, so only its shape can show it.
        assert not re.search(rf"\b{GENERATED}\b", said), said
        return said

    for name, fields in REFUSED.items():
        said = send("launch", {"main": {key: value for key, value in fields.items() if key != "top"}}, fields.get("top", {}), None)
        if f"launched {own}" in said:
            # A generated input may be meant only as a stored secret, so it gets no warning.
            assert is_generated or "inputs.password: is never used" in said, name
            unused = stored_specification(walls, own)
            value, text = unused.pop("inputs")["password"], json.dumps(unused).lower()
            assert value.lower() not in text and placeholder("password") not in text, name
            operator("destroy", own, "--wait")
    assert "routes.host: this field is stored and shown unsealed" in send("plan", {"main": REFUSED["routes.host"]}, {}, succeeds=False)

    operator("secrets", "set", own, "word", text="the-password-of-the-repository")
    kept = {name.replace(".", "-").lower(): fields for name, fields in KEPT.items()}
    # A host belongs to the first organisation that uses it.
    kept["routes-password-hash"] = kept["routes-password-hash"] | {"routes": [{"host": f"{own}.example", "password": S}]}
    whole = {**kept, "bound": {"binds": ["environment"]}}
    send("launch", whole, {}, succeeds=True)
    launched = stored_specification(walls, own)
    secret = launched["inputs"]["password"]
    assert re.fullmatch(GENERATED, secret) if is_generated else secret == MARKER
    assert placeholder("password") not in json.dumps(launched).lower()
    for component in launched["components"]:
        if component["name"] == "routes-password-hash":
            stored = component["routes"][0]["password"]["hash"]
            assert stored == password_hash(secret, stored.partition(":")[0])
        elif component["name"] != "bound":
            assert secret in json.dumps(component), component["name"]

    saved = f"{own}.backup-before.0"
    wait_until(lambda: operator.run("backups", "run", saved, "--wait").returncode == 0, "a backup")
    operator("backups", "restore", saved)
    wait_until(lambda: "-replaced-" in operator("volumes"), "the restore")
    wait_until(lambda: operator.run("exec", "-n", saved, "--", "touch", "broken", secret).returncode == 0, "a command")
    assert "cannot use ***" in operator("backups", "run", saved, "--wait", succeeds=False)
    assert "unsealed" in send("update", {**kept, "main": REFUSED["routes.path"]}, {}, succeeds=False)
    # A run that is not the primary has not failed.
    for name in {name for name in kept if not name.startswith("primary")} - {"backup-before"}:
        wait_until(lambda name=name: f"{name}.0" in viewer("why", own, succeeds=None), f"{name} to fail")
    wait_until(lambda: "cannot use (secret)" in viewer.get(f"/v2/search/logs?assembly={own}"), "a line in the analytics")

    parts = " /events /timeline /history /why /logs /feedback /file /backups /progress /policies /destroy-preview".split(" ")
    paths = [f"assemblies/{own}{part}" for part in parts] + "assemblies overview events requests volumes routes audit search/logs".split()
    assert not [path for path in paths if secret.lower() in viewer.get(f"/v2/{path}").lower()]
    operator("destroy", own, "--wait")
    if is_generated:
        # A field that was derived from the placeholder would differ.
        send("launch", whole, {}, succeeds=True, given=secret)
        assert stored_specification(walls, own) == launched
        operator("destroy", own, "--wait")
    walls.scene.control("snapshot", "save", str(tmp_path / "snapshot.db"))
    logs = [walls.folder / f"{name}.log" for name in ("voter", "worker", "engine", "megam-gateway", "megam-analytics")]
    # The instances' own directories have their secrets, and are gone by now.
    wait_until(lambda: not paths_in(walls.agent(), f"runs/{own}.*"), "the instances' directories to go")
    machines = [walls.scene.data("voter"), walls.scene.data("worker")]
    forms = {"the secret": secret.encode(), "the secret in lower case": secret.lower().encode()}
    assert_nowhere(forms, tmp_path, walls.database.parent, walls.archive, *machines, *logs)
    assert any(f"/megam/assemblies/{own}/spec".encode() in content for content in contents(tmp_path).values())
