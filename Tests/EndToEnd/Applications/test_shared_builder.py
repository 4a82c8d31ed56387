"""The builder's image that a cluster makes for itself, and base images from a registry: docs/reference/images.md."""

import io
import tarfile
from collections.abc import Iterator

import pytest
from builder_image import builder_archive
from container_harness import LOGIN
from harness import Processes, Server
from launch_harness import Programs
from test_built_images import Nodes, image_ids, running_nodes

pytestmark = [pytest.mark.long("builder"), pytest.mark.needs_root("it runs container engines"), pytest.mark.gulpd_only("etcd has no agent")]


def debian_with_the_packages() -> bytes:
    """A Debian 13 on which apt succeeds without a mirror, because it has no source and all packages."""
    with tarfile.open(builder_archive()) as archive:
        source = archive.extractfile("layer.tar")
        assert source
        layer = io.BytesIO(source.read())
    with tarfile.open(fileobj=layer, mode="r") as files:
        kept = [member for member in files.getmembers() if member.name == "./etc/apt/sources.list"]
    assert kept
    layer.seek(kept[0].offset_data)
    layer.write(b"#" * kept[0].size)
    return layer.getvalue()


@pytest.fixture(scope="module")
def nodes(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Nodes]:
    """Two nodes of an open cluster, in the zones of their names."""
    with running_nodes(server, programs, module_processes, [("--agent-zone", zone) for zone in ("first", "second")], lease=60) as made:
        yield made


@pytest.mark.open_cluster("both nodes must build")
def test_one_node_makes_the_builder_for_all_and_pull_finds_a_newer_base(nodes: Nodes, processes: Processes) -> None:
    megam, name = nodes.laptops(processes.directory)[0], nodes.site.name("app")
    megam.seconds = 900
    assert "has made no builder" in megam("builder show").out
    assert "cannot pull image" in megam("builder renew", expect=1).err

    nodes.registry.push_layer("library/debian", "13-slim", debian_with_the_packages(), Env=["PATH=/usr/sbin:/usr/bin"])
    assert "builder | " in megam("builder renew").out
    (made,) = megam("builder show -o json").json["images"]
    maker = [made["id"] in image_ids(engine) for engine in nodes.engines].index(True)

    user, password = LOGIN.split(":", 1)
    megam(f"registries add {nodes.registry.private} --user {user}", typed=password)
    nodes.registry.push("base", Env=["PATH=/bin", "EDITION=1"])
    nodes.registry.push("library/other")
    pinned = f"docker.io/library/other:latest@{nodes.registry.digests['library/other']}"
    place = f"x-megam: {{requirements: {{zone: {('second', 'first')[maker]}}}}}"
    service = f"{{build: {{context: ., pull: true}}, network_mode: host, command: /bin/sleep 900, stop_signal: SIGKILL, {place}}}"
    megam.write({"compose.yaml": f"services: {{web: {service}}}", "Dockerfile": f"FROM {nodes.registry.private}/base\nCOPY --from={pinned} /etc/passwd /\nRUN <<END\necho $EDITION >/made\nEND\n"})
    assert "container engine" not in megam("launch . --wait").err
    assert all(made["id"] in image_ids(engine) for engine in nodes.engines)
    assert megam("builder show -o json").json["images"] == [made]
    assert megam(f"run {name} -- cat /made").out == "1\n"

    assert "nothing to change" in megam("update . --wait").out
    nodes.registry.push("base", Env=["PATH=/bin", "EDITION=2"])
    megam("update . --wait")
    assert megam(f"run {name} -- cat /made").out == "2\n"

    megam(f"registries rm {nodes.registry.private}")
    assert "cannot pull image" in megam("update . --wait", expect=1).err
