"""megam reads the files in compose_files as `docker-compose config` does, but for the differences in docs/reference/compose.md.

Both results are brought into one form. megam's comes from `megam convert`, whose text is also what a launch reads.
GULP_COMPOSE_PROJECTS may name a folder with further projects, each in a folder of its own.
"""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml
from harness import ROOT
from platform_harness import program

FOLDER = Path(__file__).parents[1] / "compose_files"
FILES = sorted(path.name for path in FOLDER.glob("*.yaml"))
PROJECTS = sorted(path for path in Path(os.environ.get("GULP_COMPOSE_PROJECTS", FOLDER / "none")).glob("*") if path.is_dir())
ORACLE = shutil.which("docker-compose", path=ROOT / ".build-compose/bin")
SHELL = {"FROM_SHELL": "shell", "DB_USER": "shell-user"}
# A converted file leaves these out.
SECRETS = {
    "DB_PASSWORD": "not $ecret at all",
    "one-API_TOKEN": "not-a-real-token",
    "two-API_TOKEN": "not-a-real-token",
    "secret-db_password": "not-a-real-password\n",
}
UNKNOWN = "\0"
# megam takes a value as it is written, where Compose reads a number.
AS_WRITTEN = {"12-scalars.yaml": {"OCTAL": ("8", "010"), "VERSION": ("1.1", "1.10")}}


def run(folder: Path, *argv: Any) -> Any:
    done = subprocess.run(argv, cwd=folder, env=SHELL, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def mapped(value: Any, change: Any) -> Any:
    if isinstance(value, dict):
        return {key: mapped(each, change) for key, each in value.items()}
    if isinstance(value, list):
        return [mapped(each, change) for each in value]
    return change(value) if isinstance(value, str) else value


def converted(folder: Path, *arguments: str) -> dict[str, Any]:
    """The converted file with its inputs put in. A secret that is not known here becomes UNKNOWN."""
    own = yaml.load(run(folder, program("megam"), "convert", *arguments, "-o", "json")["text"], yaml.BaseLoader)
    inputs = {name: each if isinstance(each, str) else each.get("default", SECRETS.get(name, UNKNOWN) if folder == FOLDER else UNKNOWN) for name, each in own.pop("inputs", {}).items()}
    return mapped(own, lambda text: re.sub(r"\$\$\{|\$\{([\w-]+)\}", lambda found: inputs[found[1]] if found[1] else "${", text))


def with_secrets(ours: Any, theirs: Any) -> Any:
    """Takes Compose's text for each of ours that differs only where a secret stands."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return {key: with_secrets(each, theirs.get(key)) for key, each in ours.items()}
    if isinstance(ours, list | tuple) and isinstance(theirs, list | tuple) and len(ours) == len(theirs):
        return type(ours)(map(with_secrets, ours, theirs))
    if isinstance(ours, str) and isinstance(theirs, str) and re.fullmatch(".*".join(map(re.escape, ours.split(UNKNOWN))), theirs, re.DOTALL):
        return theirs
    return ours


def own_name(name: str) -> str:
    return re.sub(r"[._/]", "-", name.lower()).strip("-")


def seconds(text: str) -> float:
    return sum(float(number) * {"h": 3600, "m": 60, "s": 1, "ms": 0.001}[unit] for number, unit in re.findall(r"([\d.]+)(ms|[hms])", text))


def size(text: str | None) -> int | None:
    return text and int(float(text.rstrip("kmgb")) * 2 ** {"k": 10, "m": 20, "g": 30}.get(text.rstrip("b")[-1], 0))


def folder_name(path: str) -> str:
    return "dir-" + "-".join(re.findall("[a-z0-9]+", path.lower()))


def mounts_of_megam(own: dict[str, Any], folder: Path) -> dict[str, Any]:
    """For each path in the container: its source, and whether it is writable. It takes the mounted variables out of `env`."""
    volumes = {name: each for name, each in own.get("volumes", {}).items() if name != "node-paths"}
    mounts: dict[str, Any] = {each["path"]: (name, "read-only" not in each, "from-image" in each) for name, each in volumes.items() if "path" in each}
    for path, each in own.get("mounts", {}).items():
        if "variable" in each:
            mounts[path] = own["env"].pop(each["variable"])
        elif "volume" in each:
            mounts[path] = (os.path.join(each["volume"], each.get("file", "")).rstrip("/"), "writable" in each, False)
        else:
            source = each.get("node") or each["file"].replace("__/", "../")
            assert "node" in each or source in own["files"]
            mounts[path] = (Path(os.path.normpath(folder / source)), "writable" in each)
    return mounts


def options_of_megam(own: dict[str, Any]) -> dict[str, Any]:
    options = dict(own.get("options", {}))
    if "devices" in options:
        options["devices"] = [(each.split(":") * 2)[:2] for each in options["devices"]]
    return options


def options_of_compose(service: dict[str, Any]) -> dict[str, Any]:
    def limit(each: Any) -> str:
        return f"{each['soft']}:{each['hard']}" if isinstance(each, dict) else f"{each}:{each}"

    def with_noexec(options: str) -> str:
        return options if {"exec", "noexec"} & set(options.split(",")) else f"{options},noexec".lstrip(",")

    memory = [each["target"] for each in service.get("volumes", []) if each["type"] == "tmpfs"]
    options = {key: service.get(key) for key in ("hostname", "cap_add", "cap_drop", "dns", "dns_search", "dns_opt", "sysctls")}
    options |= {key: service.get(key) and str(service[key]).lower() for key in ("init", "read_only", "privileged", "pids_limit", "tty", "stdin_open")}
    options |= {
        "group_add": [str(each) for each in service.get("group_add", [])],
        "tmpfs": {each.partition(":")[0]: with_noexec(each.partition(":")[2]) for each in service.get("tmpfs", []) + memory},
        "no_scratch": options["read_only"],
        "cpu_shares": service.get("cpu_shares") and str(service["cpu_shares"]),
        "ulimits": {name: limit(each) for name, each in service.get("ulimits", {}).items()},
        "security_opt": [each.replace(":", "=").removesuffix("=true") for each in service.get("security_opt", [])],
        "extra_hosts": [each.replace("=", ":") for each in service.get("extra_hosts", [])],
        "devices": [[each["source"], each["target"]] for each in service.get("devices", [])],
        "node_namespaces": [key for key in ("pid", "ipc") if service.get(key) == "host"],
    }
    return {key.replace("_", "-"): value for key, value in options.items() if value}


def of_megam(own: dict[str, Any], folder: Path) -> dict[str, Any]:
    health, restart, environment = own.get("health"), own.get("restart", "always"), own.get("env", {})
    mounts = mounts_of_megam(own, folder)
    build = own.get("build")
    return {
        "image": own.get("image"),
        "build": build and (Path(os.path.normpath(folder / build["context"])), build.get("dockerfile", "Dockerfile"), build.get("target"), build.get("args", {})),
        "words": (own.get("command", []), own.get("arguments", [])),
        "environment": environment,
        "process": [own.get(key) for key in ("user", "working-directory", "stop-signal", "pull")] + [seconds(own.get("stop-grace", ""))],
        "ports": sorted((int(each["inside"]), each.get("protocol", "tcp"), each["port"]) for each in own.get("ports", {}).values()),
        "exposed": set(own.get("expose", [])),
        "on the host's network": "network" not in own,
        "aliases": set(own.get("aliases", [])),
        "options": options_of_megam(own),
        "mounts": mounts,
        "health": health and (health["command"], seconds(health["interval"]), seconds(health["timeout"]), int(health["threshold"]), seconds(health["grace"])),
        "restart": (restart, 0) if isinstance(restart, str) else (restart["when"], int(restart["attempts"]) % 1_000_000),
        "count": int(own.get("count", 1)),
        "resources": [(float(own.get(key, {}).get("cores", 0)), size(own.get(key, {}).get("memory")) or 0) for key in ("limits", "requirements")],
        "shared memory": size(own.get("shm-size")) or 0,
        "depends on": set(own.get("depends-on", [])),
        "is a job": own.get("kind") == "job",
    }


def bind(mount: dict[str, Any], project: dict[str, Any], folder: Path) -> tuple:
    """A folder of the project is a volume if some service writes in it or in a mounted folder above it, unless that holds code."""
    source, is_writable, services = Path(mount["source"]), not mount.get("read_only"), project["services"].values()
    code = [folder] + [Path(each["build"]["context"]) for each in services if "build" in each]
    written = [Path(one["source"]) for each in services for one in each.get("volumes", []) if one["type"] == "bind" and not one.get("read_only")]
    mounted = [Path(one["source"]) for each in services for one in each.get("volumes", []) if one["type"] == "bind"]
    holders = [path for path in mounted if not path.is_file() and not any(each.is_relative_to(path) for each in code)]
    data = [path for path in holders if source.is_relative_to(path) and any(each.is_relative_to(path) for each in written if each in holders)]
    if not source.is_relative_to(folder) or source.is_file() or (source.exists() and not data):
        return source, is_writable and source.name not in ("localtime", "timezone")
    top = min(data, default=source)
    return os.path.normpath(os.path.join(folder_name(str(top.relative_to(folder))), source.relative_to(top))), is_writable, False


def mounts_of(service: dict[str, Any], project: dict[str, Any], folder: Path) -> dict[str, Any]:
    mounts: dict[str, Any] = {}
    filled: set[str] = set()
    for each in sorted(service.get("volumes", []), key=lambda each: bool(each.get("read_only"))):
        details, target = each.get("volume", {}), os.path.normpath(each["target"])
        if each["type"] == "bind":
            mounts[target] = bind(each, project, folder)
        elif each["type"] == "volume":
            name = "/".join(filter(None, [own_name(each.get("source", target)), details.get("subpath")]))
            mounts[target] = (name, not each.get("read_only"), not details.get("nocopy") and "/" not in name and name not in filled)
            filled.add(name)
    for section, folder in ("secrets", "/run/secrets"), ("configs", "/"):
        for use in service.get(section, []):
            source, target = project[section][use["source"]], os.path.join(folder, use.get("target", use["source"]))
            if "file" in source:
                mounts[target] = Path(source["file"]).read_text() if section == "secrets" else (Path(source["file"]), False)
            else:
                mounts[target] = SECRETS.get(source["environment"], UNKNOWN) if "environment" in source else source["content"]
    return mounts


def health_of(service: dict[str, Any]) -> Any:
    check = service.get("healthcheck", {})
    kind, *words = check.get("test", ["NONE"])
    interval, retries = seconds(check.get("interval", "30s")), check.get("retries") or 3
    grace = seconds(check.get("start_period", "")) + retries * interval
    return None if kind == "NONE" or check.get("disable") else (["/bin/sh", "-c"] * (kind != "CMD") + words, interval, seconds(check.get("timeout", "30s")), retries, grace)


def of_compose(name: str, project: dict[str, Any], folder: Path) -> dict[str, Any]:
    services = project["services"]
    service = services[name]
    deploy, ports = service.get("deploy", {}), service.get("ports", [])
    builder = next((each for each in services.values() if "build" in each and each.get("image", 0) == service.get("image")), service)
    build = service.get("build") or builder.get("build")
    entry, command = service.get("entrypoint"), service.get("command") or []
    local = [each for each in ports if each.get("host_ip") in ("127.0.0.1", "::1")]
    exposed = {f"{each['target']}/{each['protocol']}" for each in local}
    for first, last, protocol in (re.fullmatch(r"(\d+)-?(\d*)/?(\w*)", each).groups() for each in service.get("expose", [])):
        exposed |= {f"{port}/{protocol or 'tcp'}" for port in range(int(first), int(last or first) + 1)}
    exposed |= {f"{port}/tcp" for port in re.findall(rf'"{name}:(\d+)"', json.dumps([each.get("environment") for each in services.values()]))}
    aliases = {name, service.get("container_name", name), service.get("hostname", name)}
    aliases |= {alias for network in service.get("networks", {}).values() for alias in (network or {}).get("aliases", [])}
    aliases |= {link.split(":")[-1] for each in services.values() for link in each.get("links", []) if link.split(":")[0] == name}
    if "container_name" not in service and deploy.get("replicas", service.get("scale", 1)) == 1:
        aliases.add(f"{own_name(project['name'])}-{name}-1")
    policy = deploy.get("restart_policy", {})
    when, _, attempts = (policy.get("condition") or service.get("restart", "no")).partition(":")
    limits, reserved = (deploy.get("resources", {}).get(key, {}) for key in ("limits", "reservations"))
    conditions = [each.get("depends_on", {}).get(name, {}).get("condition") for each in services.values()]
    return {
        "image": None if build else service["image"],
        "build": build and (Path(build["context"]), build["dockerfile"], build.get("target"), {k: v for k, v in build.get("args", {}).items() if v is not None}),
        "words": (command, []) if entry == [] else (entry or [], command),
        "environment": {key: value for key, value in service.get("environment", {}).items() if value is not None},
        "process": [service.get(key) for key in ("user", "working_dir", "stop_signal", "pull_policy")] + [seconds(service.get("stop_grace_period", ""))],
        "ports": sorted((each["target"], each["protocol"], each.get("published", "auto")) for each in ports if each not in local),
        "exposed": exposed,
        "on the host's network": service.get("network_mode") == "host",
        "aliases": aliases - {own_name(name)} if len(services) > 1 else set(),
        "options": options_of_compose(service),
        "mounts": mounts_of(service, project, folder),
        "health": health_of(service),
        "restart": ({"no": "never", "unless-stopped": "always", "any": "always"}.get(when, when), int(attempts or policy.get("max_attempts", 0))),
        "count": deploy.get("replicas", service.get("scale", 1)),
        "resources": [
            (limits.get("cpus", service.get("cpus", 0)), int(limits.get("memory", service.get("mem_limit", 0)))),
            (reserved.get("cpus", 0), int(reserved.get("memory", service.get("mem_reservation", 0)))),
        ],
        "shared memory": int(service.get("shm_size", 0)),
        "depends on": {own_name(other) for other in service.get("depends_on", {}) if other in services},
        "is a job": "service_completed_successfully" in conditions,
    }


def readings(folder: Path, files: list[str]) -> tuple[dict[str, Any], dict[str, Any]]:
    """megam's and Compose's, by service. Without files, both look for them in the folder."""
    flags = [word for file in files for word in ("-f", file)]
    project = mapped(run(folder, ORACLE, *flags, "config", "--format", "json"), lambda text: text.replace("$$", "$"))
    own = converted(folder, *flags or ["."])
    assert own["name"] == own_name(project["name"])
    theirs = {own_name(name): of_compose(name, project, folder) for name in project["services"]}
    return with_secrets({name: of_megam(component, folder) for name, component in own["components"].items()}, theirs), theirs


needs_oracle = pytest.mark.skipif(not ORACLE, reason="docker-compose not found; with micromamba in PATH, run cluster/install-deps.sh long")


@pytest.mark.long("applications")
@needs_oracle
@pytest.mark.parametrize("files", [*FILES, "33-parts.yaml parts/production.yaml"])
def test_megam_reads_a_file_as_compose_does(files: str) -> None:
    own, expected = readings(FOLDER, files.split())
    for variable, (theirs, ours) in AS_WRITTEN.get(files, {}).items():
        assert expected["app"]["environment"][variable] == theirs
        expected["app"]["environment"][variable] = ours
    assert own == expected


if PROJECTS:

    @needs_oracle
    @pytest.mark.parametrize("folder", PROJECTS, ids=lambda folder: folder.name)
    def test_megam_reads_a_published_project_as_compose_does(folder: Path) -> None:
        own, expected = readings(folder, [])
        # Compose has no list of the ports that services call, and megam keeps none for a single service.
        for name, service in expected.items():
            assert len(expected) == 1 or service["on the host's network"] or own[name]["exposed"] >= service["exposed"]
            service["exposed"] = own[name]["exposed"]
        assert own == expected


@pytest.mark.long("features")
def test_all_files_convert_alike_by_any_path(tmp_path: Path) -> None:
    assert len(FILES) == 33
    (tmp_path / "link").symlink_to(FOLDER)
    (tmp_path / "file.yaml").symlink_to(FOLDER / "10-dotenv.yaml")
    assert all(converted(FOLDER, file)["components"] for file in FILES)
    for file in "10-dotenv.yaml", "11-env-files.yaml", "26-secrets.yaml", "31-folders.yaml", "33-parts.yaml":
        paths = [file, str(FOLDER / file), str(tmp_path / "link" / file)] + [str(tmp_path / "file.yaml")] * file.startswith("10")
        results = [converted(FOLDER, path, "--name", "same") for path in paths]
        assert results == results[:1] * len(paths), file
