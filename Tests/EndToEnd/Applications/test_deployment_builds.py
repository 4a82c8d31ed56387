"""Deployments that build: their logs, and their way through failures. See docs/reference/deployments.md."""

import base64
from collections.abc import Iterator

import pytest
from archives import tar
from deployment_client import Followed, deploy
from harness import Processes, Server
from launch_harness import Programs, tidy
from test_built_images import RUNNING, Nodes, running_nodes
from waiting import holds_for

pytestmark = [pytest.mark.long("applications"), pytest.mark.needs_root("it runs container engines"), pytest.mark.gulpd_only("etcd has no agent")]
SECRET = "open-sesame-42"


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Nodes]:
    with running_nodes(server, programs, module_processes, [("--agent-builder-image", "none")] * 2, lease=10) as made:
        yield made


@pytest.fixture
def nodes(shared: Nodes) -> Iterator[Nodes]:
    with tidy(shared.site):
        yield shared


def build(nodes: Nodes, name: str, step: str) -> Followed:
    files = {
        "compose.yaml": f"services:\n  web:\n    build: {{context: ., args: [API_TOKEN]}}{RUNNING}",
        "Dockerfile": f"FROM {nodes.registry.push('base')}\nARG API_TOKEN\nRUN {step}\n",
        ".env": f"API_TOKEN={SECRET}\n",
        ".dockerignore": ".env\n",
    }
    return deploy(nodes.platform.admin, base64=base64.b64encode(tar(files)).decode(), name=nodes.site.name(name))


def numbers(followed: Followed) -> list[int]:
    return [int(text) for text in followed.texts if text.isdigit()]


def test_a_build_outlives_its_gateway_and_its_leader_and_logs_each_line_once(nodes: Nodes) -> None:
    site, gateway = nodes.site, nodes.platform.gateway
    followed = build(nodes, "tough", "echo token $API_TOKEN; seq 1 3000; sleep 20; seq 3001 6000")
    followed.wait_line("3000")
    gateway.kill()
    site.engines[0].kill()
    site.engines[0].start()
    gateway.start().wait_parts(store="ok")
    assert followed.end("succeeded")["revision"] == 1
    assert followed.steps == ["read done", "build done", "rollout done"]
    assert numbers(followed) == list(range(1, 6001)) and "token (secret)" in followed.texts
    assert SECRET not in str(site.keys("/megam/deployment"))
    assert len(nodes.platform.admin.items(f"/v2/assemblies/{site.name('tough')}/history")) == 1


def test_a_failed_first_build_is_listed_with_its_last_lines(nodes: Nodes) -> None:
    followed = build(nodes, "broken", "echo the end; exit 7")
    assert followed.end("failed")["reason"]["kind"] == "build-failed"
    assert followed.steps[-1] == "build failed" and followed.texts.count("the end") == 1
    assert [each["state"] for each in nodes.platform.admin.items("/v2/deployments", assembly=nodes.site.name("broken"))] == ["failed"]
    assert not nodes.site.keys("/megam/assemblies/")


def test_a_mistyped_instruction_is_named_without_the_engines_internals(nodes: Nodes) -> None:
    followed = build(nodes, "mistyped", "true\nRUNN true")
    shown = f"{followed.end('failed')['reason']} {followed.texts}"
    assert 'Unknown instruction: "RUNN"' in shown and "imagebuilder" not in shown


def test_a_cancelled_build_stops_and_makes_no_revision(nodes: Nodes) -> None:
    def images() -> int:
        return sum(agent.log.count("built an image") for agent in nodes.site.agents)

    before = images()
    followed = build(nodes, "dropped", "echo waiting; sleep 15")
    followed.wait_line("waiting")
    assert "revision" not in followed.cancel() and followed.steps[-1] == "build interrupted"
    holds_for(lambda: nodes.site.keys("/megam/assemblies/") or images() != before, 20, "the build to stay cancelled")


def test_a_long_log_loses_its_middle(nodes: Nodes) -> None:
    followed = build(nodes, "chatty", "seq 1 2000; sleep 3; seq 2001 40000")
    record = followed.end("succeeded")
    late = Followed(followed.client, record)
    late.end("succeeded")
    kept = numbers(late)
    assert (kept[0], kept[-1]) == (1, 40000) and len(kept) < 40000 and kept == sorted(set(kept))
    assert record["logBytes"] <= 1 << 20
