"""Compose files through megam and a gateway. The long tests build images and run them on real engines."""

import base64
import contextlib
import http.client
import http.server
import io
import json
import shutil
import tarfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from container_harness import LOGIN, ContainerEngine, Registry, require_containers
from harness import Processes, Server
from launch_harness import Programs, Site, running_site, tidy
from platform_harness import Platform
from test_remote_commands import Laptop
from waiting import no_complaint, wait_until

SHOP = {
    "compose.yaml": """
# The shop.
services:
  web:
    image: localhost/web:${TAG:-1}
    env_file: web.env
    environment:
      DATABASE_URL: ${DATABASE_URL}
      COLOUR: ${COLOUR}
    volumes: ["./site.conf:/etc/site.conf:ro", "./html:/www:ro"]
    secrets: [key]
secrets:
  key: {file: key.txt}
""",
    ".env": "DB_PASSWORD=first-password\nDATABASE_URL=postgres://shop:${DB_PASSWORD}@db/shop\nCOLOUR=red\n",
    "web.env": "API_TOKEN=a-token-from-a-file\n",
    "key.txt": "a-key-from-a-file",
    "site.conf": "listen 80;",
    "html/index.html": "hello",
}
SECRETS = ["first-password", "a-token-from-a-file", "a-key-from-a-file"]


def component(laptop: Laptop, name: str) -> dict[str, Any]:
    return laptop(f"show {name} -o json").json["specification"]["components"][0]


def archive(files: dict[str, str]) -> str:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, text in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(text)
            tar.addfile(entry, io.BytesIO(text.encode()))
    return base64.b64encode(packed.getvalue()).decode()


def test_a_folder_launches_through_a_gateway_and_its_conversion_wants_the_same(
    server: Server, programs: Programs, processes: Processes, monkeypatch: pytest.MonkeyPatch
) -> None:
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site, contextlib.ExitStack() as stack:
        monkeypatch.setenv("TAG", "of-the-gateway")
        platform = stack.enter_context(Platform(site))
        monkeypatch.delenv("TAG")
        home = processes.directory / "My_Shop"
        remote = Laptop(home, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token, COLOUR="green")
        direct = Laptop(home, MEGAM_ENDPOINTS=site.store.endpoints, COLOUR="green")
        remote.write(SHOP)
        assert remote("check . -o json").json["form"] == "compose"
        remote("launch .")
        web = component(direct, "my-shop")
        assert (web["container"]["image"], web["environment"]["COLOUR"]) == ("localhost/web:1", "green")
        assert web["environment"]["DATABASE_URL"] == "postgres://shop:first-password@db/shop"
        assert not [secret for secret in SECRETS if secret in remote("show my-shop -o json").out]
        assert remote("show my-shop --file").out == SHOP["compose.yaml"]
        assert not direct("update compose.yaml -o json").json["changed"]

        converted = direct("convert compose.yaml")
        assert not [secret for secret in SECRETS if secret in converted.text]
        values = {"DATABASE_URL": web["environment"]["DATABASE_URL"], "web-API_TOKEN": SECRETS[1], "secret-key": SECRETS[2]}
        direct.write({"own.yaml": converted.out, "values.json": json.dumps(values)})
        changes = direct("plan own.yaml --inputs values.json -o json").json["changes"]
        assert [change for change in changes if not change["field"].startswith("inputs.")] == []

        platform.admin.ok("POST", "/v2/people", json={"email": "viewer@example.org", "organisation": "default", "role": "viewer"})
        viewer = platform.client("viewer@example.org")
        whole = {"base64": archive(SHOP), "name": "my-shop", "inputs": {"COLOUR": "green"}}
        assert viewer.ok("POST", "/v2/convert", json=whole)["text"] == converted.out
        refused = viewer.post("/v2/convert", json={"text": "name: a\nservices: {a: {image: a, uts: host}}"})
        assert (refused.status_code, refused.json()["errors"][0]["field"]) == (422, "services.a.uts")
        assert viewer.post("/v2/assemblies", json=whole | {"name": "other"}).status_code == 403
        assert platform.admin.items("/v2/audit", subject="my-shop")

        # An upload packs the same files, and sees no variable of the gateway.
        upload = {"base64": archive(SHOP | {"other.yaml": ""}), "name": "my-shop", "inputs": {"COLOUR": "green"}}
        assert platform.admin.ok("POST", "/v2/plan", json=upload)["changes"] == []

        # The revision keeps .env and the other files, and a value in .env follows the password each time.
        shutil.rmtree(home / "html")
        (home / ".env").unlink()
        for laptop, password in (remote, "second-password"), (direct, "third-password"):
            laptop(f"update my-shop --input DB_PASSWORD={password}")
            assert component(direct, "my-shop") == web | {"environment": web["environment"] | {"DATABASE_URL": f"postgres://shop:{password}@db/shop"}}

        remote.write({"built/compose.yaml": "services: {web: {build: .}}", "built/Dockerfile": "FROM scratch\n"})
        assert "write ./built" in direct("plan built", expect=2).err
        planned = remote("plan ./built")
        assert "will be built first" in planned.out and "will be built first" not in planned.err
        assert "no node can build the image of web" in remote("launch built", expect=1).text
        assert [row["name"] for row in direct("list -o json").json] == ["my-shop"]

        # A word that names both an assembly and a folder means the assembly, and megam says so.
        remote.write({"my-shop/compose.yaml": "services: {other: {image: a}}"})
        for laptop, command in (direct, "plan"), (remote, "update"):
            both = laptop(f"{command} my-shop -o json")
            assert not both.json["changed"]
            assert "write ./my-shop for the folder" in both.err
            assert "the folder" not in laptop(f"{command} --name my-shop").err


def test_refusals_name_their_lines_and_an_override_is_not_passed_over(processes: Processes) -> None:
    megam = Laptop(processes.directory)
    megam.write({"app/compose.yml": "services:\n  web:\n    image: a\n    runtime: nvidia\n    uts: host\n"})
    lines = megam("convert app", expect=2).err.splitlines()
    assert [line.split(": ")[1:3] for line in lines[:2]] == [
        ["app/compose.yml:4:5", "services.web.runtime"],
        ["app/compose.yml:5:5", "services.web.uts"],
    ]
    megam.write({"app/compose.override.yml": "services: {web: {cgroup_parent: a}}"})
    assert "app/compose.override.yml:1:18: services.web.cgroup_parent" in megam("check app", expect=2).err
    assert "absent.yml is to be merged over this file" in megam("check app/compose.yml -f app/absent.yml", expect=2).err


@pytest.mark.long("features")
def test_a_list_of_files_changes_a_running_assembly_only_at_a_persons_word(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site, Platform(site) as platform:
        remote = Laptop(processes.directory / "listed", MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)
        direct = Laptop(processes.directory / "listed", MEGAM_ENDPOINTS=site.store.endpoints)
        live = "{services: {app: {volumes: ['orders:/orders']}}, volumes: {orders: }}"
        remote.write(
            {"compose.yaml": "services: {app: {image: localhost/box:1, scale: 0}}", "live.yaml": live, "other.yaml": "name: other"}
        )
        remote("launch .")
        remote.write({".env": "COMPOSE_FILE=compose.yaml:other.yaml"})
        assert "give --name listed to update that" in remote("deploy --detach", expect=None).text
        remote.write({".env": "COMPOSE_FILE=compose.yaml:live.yaml"})
        ways = [(remote, "update ."), (direct, "update ."), (remote, "deploy --detach")]
        for tag, (laptop, command) in enumerate(ways, start=2):
            remote.write({"compose.yaml": f"services: {{app: {{image: localhost/box:{tag}, scale: 0}}}}"})
            assert "agree by megam deploy compose.yaml -f live.yaml --name listed" in laptop(command).text
            wait_until(lambda tag=tag: component(direct, "listed")["container"]["image"].endswith(f":{tag}"), "the update without the list")
            assert "volumes" not in component(direct, "listed")
        assert "agree by" in remote("deploy --plan").text
        packed = archive({name: (remote.home / name).read_text() for name in ("compose.yaml", "live.yaml", ".env")})
        assert "agree by" in str(platform.admin.ok("POST", "/v2/deployments/plan", json={"name": "listed", "base64": packed}))
        remote("deploy compose.yaml -f live.yaml --name listed --detach")
        wait_until(lambda: "volumes" in component(direct, "listed"), "the revision with the volume")
        assert not direct("update . -o json").json["changed"]
        wait_until(lambda: all("endedAt" in each for each in platform.admin.items("/v2/deployments")), "the deployments' end")
        remote.write({"live.yaml": "services: {app: {gpus: all}}"})
        for laptop, command in [*ways[:2], (remote, "deploy --plan")]:
            assert "services.app.gpus" in laptop(command, expect=2).err


@pytest.mark.long("features")
def test_a_list_that_is_refused_or_renames_leaves_a_project_as_it_was(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site, Platform(site) as platform:
        megam = Laptop(processes.directory / "nested", MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)
        service = "services: {app: {image: 'localhost/box:${TAG}', scale: 0, %s}}"
        listed = {".env": "COMPOSE_FILE=stack/compose.yaml\nTAG=7", "stack/compose.yaml": service % "gpus: all"}
        megam.write({"compose.yaml": service % "", **listed})
        for command in ("check .", "launch . --name nested"):
            assert "because the listed files have an error" in megam(command).text
        assert "give --name nested to update that" in megam("update .").text
        megam.write({"stack/compose.yaml": service % "volumes: [/orders]"})
        agreement = "deploy . -f stack/compose.yaml --name nested"
        assert f"agree by megam {agreement}" in megam("plan . --name nested").text
        megam(f"{agreement} --detach")
        wait_until(lambda: "volumes" in component(megam, "nested"), "the revision with the volume")
        assert component(megam, "nested")["container"]["image"] == "localhost/box:7"
        assert not megam("update . --name nested -o json").json["changed"]
        megam("launch compose.yaml --name stack")
        assert "Both run; give --name" in megam("update .", expect=2).err


@contextlib.contextmanager
def older_gateway(url: str) -> Iterator[str]:
    """Yields the URL of a front that refuses an excerpt's unknown fields as release 0.5 does, and passes all else on."""
    known = "fileName content template compose bundles files folders variables overlays reading kept absent".split()

    class Front(http.server.BaseHTTPRequestHandler):
        def answer(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            excerpt = json.loads(body or "{}").get("excerpt", {})
            unknown = [f"excerpt.{name}" for name in excerpt if name not in known]
            unknown += [f"excerpt.compose.{name}" for name in excerpt.get("compose", {}) if name not in known]
            if unknown:
                errors = [{"field": field, "message": "is an unknown field"} for field in unknown]
                status, content = 422, json.dumps({"status": 422, "detail": "the body is wrong", "errors": errors}).encode()
            else:
                with contextlib.closing(http.client.HTTPConnection(url.removeprefix("http://"))) as connection:
                    headers = {name: self.headers[name] for name in ("Authorization", "Content-Type") if name in self.headers}
                    connection.request(self.command, self.path, body or None, headers)
                    response = connection.getresponse()
                    status, content = response.status, response.read()
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

        do_GET = do_POST = do_PUT = answer

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Front) as front:
        threading.Thread(target=front.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{front.server_port}"
        finally:
            front.shutdown()


@pytest.mark.long("features")
def test_an_older_gateway_gets_the_project_as_it_reads_it(server: Server, programs: Programs, processes: Processes) -> None:
    with (
        running_site(server, programs, processes, agents=1, engines=1, lease=30) as site,
        Platform(site) as platform,
        older_gateway(platform.url) as url,
    ):
        old, new = (
            Laptop(processes.directory / "aged", MEGAM_GATEWAY=each, MEGAM_KEY=platform.admin.token) for each in (url, platform.url)
        )
        old.write({"compose.yaml": "services: {app: {image: localhost/box:1, scale: 0, environment: {HERE: '${PWD:-}'}}}"})
        old.write({"live.yaml": "services: {app: {volumes: [/orders]}}", ".env": "COMPOSE_FILE=compose.yaml:live.yaml"})
        for command in ("launch .", "plan .", "update .", "deploy --detach"):
            assert "so they have no effect; upgrade the cluster" in old(command).text
        assert "volumes" not in component(old, "aged")
        new("deploy compose.yaml -f live.yaml --detach")
        wait_until(lambda: "volumes" in component(new, "aged"), "the revision with the volume")
        assert "this gateway is too old" in old("update .", expect=1).err
        old.write({"live.yaml": "services: {app: {volumes: [/orders], gpus: all}}"})
        assert "services.app.gpus" in old("update .", expect=2).err
        assert "volumes" in component(new, "aged")


def test_a_warning_names_the_secrets_that_would_travel_unsealed(processes: Processes) -> None:
    megam = Laptop(processes.directory)
    service = "{build: app, env_file: app/web.env, secrets: [key], volumes: ['./conf:/conf:ro']}"
    megam.write({"compose.yaml": f"name: a\nservices: {{web: {service}}}\nsecrets: {{key: {{file: ./conf/key}}}}"})
    megam.write({"app/Dockerfile": "FROM scratch", "app/web.env": "A=b", "conf/key": "a-key", "conf/site": ""})
    warnings = {each["element"]: each["text"] for each in megam("check . -o json").json["warnings"]}
    assert "holds web.env" in warnings["services.web.build"] and "holds conf/key" in warnings["services.web.volumes"]
    megam.write({"app/.dockerignore": "*.env", ".megamignore": "key"})
    assert megam("check . -o json").json["warnings"] == []


DOCKERFILE = """
FROM scratch AS base
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
FROM base AS app
ARG EDITION
COPY . /app
RUN echo "$EDITION-$(cat /app/text)-$(ls /app | grep -c ignored)" >/built
FROM base
RUN false
"""
BUILT = """
services:
  web:
    build: {context: ., target: app, args: {EDITION: "${EDITION:-a}"}}
    network_mode: host
    entrypoint: [/bin/sh, -c, 'echo E=$$(cat /built /etc/note /run/secrets/key) in $$(pwd) >$$MEGAM_OUTPUTS; exec sleep 1000']
    volumes: ["./ignored/note:/etc/note:ro"]
    secrets: [key]
    stop_signal: SIGKILL
    restart: always
    deploy: {replicas: 2}
    x-megam: {ready-after: 10ms, update: {stable-for: 0s}}
secrets: {key: {environment: KEY}}
"""


class Builders:
    """Two nodes, each with an engine of its own, behind a gateway."""

    def __init__(self, site: Site, engines: list[ContainerEngine], platform: Platform, registry: Registry) -> None:
        self.site, self.engines, self.platform, self.registry = site, engines, platform, registry

    def laptops(self, home: Path) -> tuple[Laptop, Laptop]:
        variables = {"COMPOSE_PROJECT_NAME": self.site.name("app"), "KEY": "+key"}
        remote = Laptop(home, MEGAM_GATEWAY=self.platform.url, MEGAM_KEY=self.platform.admin.token, **variables)
        remote.write({"compose.yaml": BUILT, "Dockerfile": DOCKERFILE, "text": "one", "ignored/note": "+note", ".dockerignore": "ignored\n"})
        shutil.copy(shutil.which("busybox"), home)
        return remote, Laptop(home, MEGAM_ENDPOINTS=self.site.store.endpoints, **variables)

    def expect(self, built: str) -> None:
        def complaint() -> str:
            found = {key.split("/")[3]: entry.value["outputs"].get("E") for key, entry in self.site.keys("/megam/reports/").items()}
            return "" if found == dict.fromkeys(("n1", "n2"), f"{built} +note+key in /") else f"they run {found}"

        wait_until(lambda: no_complaint(complaint()), f"both nodes to run {built}")


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Builders]:
    require_containers()
    registry = Registry(module_processes)
    with contextlib.ExitStack() as stack:
        engines = []
        for name in "first", "second":
            (module_processes.directory / name).mkdir()
            own = Processes(module_processes.directory / name)
            stack.callback(own.end_all)
            engines.append(ContainerEngine(own, [registry.private]).start())

        def prepare(site: Site) -> None:
            for agent, engine in zip(site.agents, engines, strict=True):
                agent.flags = ("--agent-container-engine", engine.address)

        logins = {"auths": {registry.private: {"auth": base64.b64encode(LOGIN.encode()).decode()}}}
        (module_processes.directory / "config.json").write_text(json.dumps(logins))
        stack.enter_context(pytest.MonkeyPatch.context()).setenv("DOCKER_CONFIG", str(module_processes.directory))
        site = stack.enter_context(running_site(server, programs, module_processes, prepare, agents=2, engines=1, lease=30))
        for engine in engines:
            stack.callback(engine.end)
        yield Builders(site, engines, stack.enter_context(Platform(site)), registry)


@pytest.fixture
def builders(shared: Builders) -> Iterator[Builders]:
    with tidy(shared.site):
        yield shared


@pytest.mark.long("applications")
@pytest.mark.needs_root("it runs container engines")
def test_an_image_is_built_once_travels_and_comes_back_with_a_rollback(builders: Builders, processes: Processes) -> None:
    remote, direct = builders.laptops(processes.directory / "app")
    name = builders.site.name("app")
    remote("launch . --wait")
    builders.expect("a-one-0")
    first = component(direct, name)["container"]["imageId"]
    assert not direct("update . -o json").json["changed"]

    direct.write({"text": "two"})
    direct("update . --wait")
    builders.expect("a-two-0")
    remote(f"update {name} --input EDITION=b --wait")
    builders.expect("b-two-0")

    for engine in builders.engines:
        engine.call("DELETE", f"/images/{first}?force=1")
    direct(f"rollback {name} --to 1 --wait")
    builders.expect("a-one-0")
    remote(f"restart {name} --wait")
    assert component(direct, name)["container"]["imageId"] == first
    assert remote(f"run {name} -- cat /built").out == "a-one-0\n"
    assert sum(agent.log.count("built an image") for agent in builders.site.agents) == 3


@pytest.mark.long("applications")
@pytest.mark.needs_root("it runs container engines")
def test_a_slow_step_that_fails_shows_its_log_and_stores_nothing(builders: Builders, processes: Processes) -> None:
    remote, direct = builders.laptops(processes.directory / "app")
    base = builders.registry.push("base").replace(builders.registry.public, builders.registry.private)
    own = f"name: {builders.site.name('own')}\ncomponents: {{web: {{build: .}}}}"
    remote.write({"own.yaml": own, "Dockerfile": f"FROM {base}\nRUN sleep 7; echo no module named $((6 * 7)); exit 3\n"})
    for megam in remote, direct:
        answer = megam("launch own.yaml", expect=1)
        assert "building web on n" in answer.out
        assert "| no module named 42" in answer.err and "the build of web has failed" in answer.err.splitlines()[-1]
    assert direct("list -o json").json == []


@pytest.mark.long("applications")
@pytest.mark.needs_root("it runs container engines")
def test_a_secure_cluster_builds_only_with_a_permission(builders: Builders, processes: Processes) -> None:
    remote, _ = builders.laptops(processes.directory / "app")
    builders.platform.admin.ok("POST", "/v2/organisations", json={"name": "guests"})
    assert "build needs the permission container-engine" in remote("launch . --organisation guests", expect=1).err
    remote("organisations grant guests container-engine")
    remote("launch . --organisation guests --wait")
    remote(f"destroy {builders.site.name('app')} --wait")
    remote("organisations revoke guests container-engine")
