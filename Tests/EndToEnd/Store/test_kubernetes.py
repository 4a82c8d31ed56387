"""Kubernetes moves from etcd to gulpd and back by docs/store/kubernetes.md, and meets faults of the store in between.

Writers and informers run from the first test to the last. Each test ends with `Scene.judge`.
"""

import contextlib
import itertools
import shutil
from base64 import b64decode
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import Processes, built, current_etcd_program
from hosts import HostsImpossible, make_hosts
from identity import give_to_user
from kubeadm_cluster import API_SERVER, CONTROLLER_MANAGER, MEMBER, NO_ANSWER, Node, guide_steps, start_on_etcd
from kubernetes_clients import POD, TEMPLATES, Informer, Ledger, Refused, list_templates
from lossy import compile_c
from waiting import no_complaint, wait_until

pytestmark = [
    pytest.mark.long("kubernetes"),
    pytest.mark.in_order,
    pytest.mark.needs_root("each node has a network of its own"),
    pytest.mark.gulpd_only("it moves between etcd and gulpd"),
]

LEADER_LEASE = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"
APPS = "/apis/apps/v1/namespaces/default"


class Scene:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        # The controller manager runs here, and knows only this node's API server and member.
        self.first = nodes[0]
        self.ledger = Ledger(nodes)
        self.informers = [Informer(node) for node in nodes]
        self._deployments = itertools.count()

    def on_all(self, commands: str) -> None:
        """Does a step of the guide on all nodes."""
        for node in self.nodes:
            node.shell(commands)
        for node in self.nodes:
            node.follow_manifests()

    def copy_from_first(self, file: str) -> None:
        for node in self.nodes[1:]:
            give_to_user(shutil.copy(self.first.folder / file, node.folder))

    def wait_ready(self, pod: str) -> None:
        for node in self.nodes:
            node.wait_ready(pod)

    def move(self, section: str, file: str, program: str) -> None:
        """Follows a section of the guide, after which `program` is the store."""
        stop_api_servers, save, stop_members, start_members, start_api_servers = guide_steps(section)
        self.on_all(stop_api_servers)
        self.first.shell(save)
        self.copy_from_first(file)
        self.on_all(stop_members)
        self.on_all(start_members)
        self.wait_ready(MEMBER)
        self.first.shell("gulpctl --command-timeout 60s endpoint health --cluster")
        assert all(Path(f"/proc/{node.pods[MEMBER].pid}/exe").samefile(program) for node in self.nodes)
        self.on_all(start_api_servers)

    def leader_other_than_first(self) -> Node:
        """The store's leader. A long fault of the first node's member would cost the controller manager its lease on any store."""
        leader = wait_until(lambda: next(filter(Node.leads, self.nodes), None), "a member to lead")
        if leader is not self.first:
            return leader
        leader.shell(f"gulpctl move-leader {self.nodes[1].status()['header']['member_id']:x}")
        wait_until(self.nodes[1].leads, "the second member to lead")
        return self.nodes[1]

    def wait_for_writes(self, count: int = 50) -> None:
        goal = len(self.ledger.acknowledged) + count
        wait_until(lambda: len(self.ledger.acknowledged) >= goal, f"{count} further acknowledged writes")

    def wait_for_deployment(self) -> None:
        """Creates a Deployment, and waits for its ReplicaSet and Pods."""
        name = f"web{next(self._deployments)}"
        labels = {"app": name}
        specification = {"replicas": 3, "selector": {"matchLabels": labels}, "template": POD | {"metadata": {"labels": labels}}}
        status, answer = self.first.call("POST", f"{APPS}/deployments", {"metadata": {"name": name}, "spec": specification})
        assert status == 201, answer

        def owners(path: str) -> list[str]:
            status, answer = self.first.call("GET", f"{path}?labelSelector=app={name}")
            return [item["metadata"]["ownerReferences"][0]["kind"] for item in answer["items"]] if status == 200 else []

        def has_pods() -> bool:
            # It ends when it loses its lease, and the kubelet then starts it again.
            if self.first.pods[CONTROLLER_MANAGER].poll() is not None:
                self.first.start(CONTROLLER_MANAGER)
            return owners("/api/v1/namespaces/default/pods") == ["ReplicaSet"] * 3

        wait_until(has_pods, f"the three Pods of {name}")
        assert owners(f"{APPS}/replicasets") == ["Deployment"]

    @contextlib.contextmanager
    def controller_manager_keeps_its_lease(self) -> Iterator[None]:
        def lease() -> dict[str, object]:
            status, answer = self.first.call("GET", LEADER_LEASE)
            assert status == 200, answer
            return answer["spec"]

        before, process = lease(), self.first.pods[CONTROLLER_MANAGER]
        yield
        renewed = lease()["renewTime"]
        wait_until(lambda: process.poll() is not None or lease()["renewTime"] != renewed, "a renewal of the controller manager's lease")
        assert process.poll() is None, "the controller manager has lost its lease"
        assert lease() | {"renewTime": None} == before | {"renewTime": None}

    def judge(self) -> None:
        """Writes and controllers go on. Then the ledger, each member, each API server's list and each informer must agree."""
        self.wait_ready(API_SERVER)
        self.wait_for_writes()
        self.wait_for_deployment()
        with self.ledger.paused():
            for informer in self.informers:
                wait_until(lambda: no_complaint(self._differences(informer)[:5]), f"all views on {informer.node.name} to agree")
                assert informer.events, "the informer has only listed"
            lists = [len(informer.skipped) for informer in self.informers]
            print(f"{len(self.ledger.acknowledged)} writes acknowledged, {len(self.ledger.unanswered)} unanswered; informers' lists: {lists}")

    def _differences(self, informer: Informer) -> list[str]:
        try:
            listed, _ = list_templates(informer.node)
        except (Refused, *NO_ANSWER) as error:
            return [f"no list: {error}"]
        contradictions = self.ledger.contradictions(listed)
        assert not contradictions, f"{len(contradictions)} writes are lost or invented on {informer.node.name}: {contradictions[:5]}"
        # The list may come from the same cache as the informer's events, so the member is asked too.
        keys = informer.node.gulpctl("get --prefix --keys-only /registry/podtemplates/default/").get("kvs", [])
        stored = {(b64decode(key["key"]).decode().rpartition("/")[2], key["mod_revision"]) for key in keys}
        return [
            *(f"only the member or the list has {each}" for each in stored ^ {(each.name, each.revision) for each in listed.values()}),
            *(f"only the informer or the list has {each}" for each in set(informer.view.copy().values()) ^ set(listed.values())),
            *(f"the informer got no event for {each}" for each in informer.missed(self.ledger.acknowledged)),
        ]


@pytest.fixture(scope="module")
def scene(module_processes: Processes) -> Iterator[Scene]:
    try:
        hosts = make_hosts(module_processes, 3)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    library = compile_c("refusing.c", module_processes.directory / "refusing.so", "-shared", "-fPIC", "-ldl")
    scene = Scene(start_on_etcd(hosts, library))
    yield scene
    scene.ledger.end()
    for informer in scene.informers:
        informer.end()


def test_the_cluster_moves_from_etcd(scene: Scene) -> None:
    scene.judge()
    scene.move("Move to gulpd", "store.db", built("gulpd"))
    scene.judge()


def test_the_members_restart_one_by_one(scene: Scene) -> None:
    with scene.controller_manager_keeps_its_lease():
        for node in scene.nodes:
            node.stop(MEMBER)
            node.start(MEMBER)
            node.wait_ready(MEMBER)
            node.wait_ready(API_SERVER)
            scene.wait_for_writes()
        scene.judge()


def test_writes_and_controllers_go_on_without_a_killed_leader(scene: Scene) -> None:
    with scene.controller_manager_keeps_its_lease():
        leader = scene.leader_other_than_first()
        leader.kill(MEMBER)
        scene.wait_for_writes()
        scene.wait_for_deployment()
        leader.start(MEMBER)
        leader.wait_ready(MEMBER)
        scene.judge()


def test_another_member_leads_while_the_disk_of_the_leader_hangs(scene: Scene) -> None:
    with scene.controller_manager_keeps_its_lease():
        sick = scene.leader_other_than_first()
        healthy = [node for node in scene.nodes if node is not sick]
        order = sick.disk_orders / "hang"
        try:
            # An idle leader falls silent when its disk hangs. A busy one may go on sending entries, so nobody misses it.
            with scene.ledger.at_full_speed():
                scene.wait_for_writes(300)
                order.touch()
                wait_until(lambda: any(node.leads() for node in healthy), "a healthy member to lead")
                scene.wait_for_writes(300)
            scene.wait_for_deployment()
            assert any(node.leads() for node in healthy)
        finally:
            order.unlink(missing_ok=True)
        sick.wait_ready(MEMBER)
        scene.judge()


def test_compactions_expire_old_lists(scene: Scene) -> None:
    def is_compacted(node: Node, revision: int) -> bool:
        return "has been compacted" in node.shell(f"gulpctl get any --rev {revision}", check=False).stderr

    with scene.controller_manager_keeps_its_lease():
        old = scene.ledger.acknowledged[-1].revision
        for node in scene.nodes:
            wait_until(lambda: is_compacted(node, old), f"an API server's compaction to reach {node.name}")
            exact_list = f"{TEMPLATES}?resourceVersion={old}&resourceVersionMatch=Exact"
            wait_until(lambda: node.call("GET", exact_list)[0] == 410, f"{node.name} to refuse a list of that revision")
        # An operator's compaction leaves no history at all.
        for node in scene.nodes:
            scene.wait_for_writes(20)
            revision = node.status()["header"]["revision"]
            node.shell(f"gulpctl --command-timeout 60s compaction --physical {revision}; gulpctl --command-timeout 60s defrag")
            assert is_compacted(node, revision - 1)
        scene.judge()


def test_running_api_servers_and_informers_follow_a_restore(scene: Scene) -> None:
    save, stop_members, restore = guide_steps("Restore a snapshot")
    before = scene.ledger.acknowledged[-1].revision
    wait_until(lambda: scene.first.status()["header"]["revision"] >= before, "the first member to have the last write")
    scene.first.shell(save)
    saved = scene.first.gulpctl("snapshot status backup.db")["revision"]
    assert saved >= before
    scene.wait_for_writes()
    scene.copy_from_first("backup.db")
    scene.on_all(stop_members)
    scene.on_all(restore)
    scene.wait_ready(MEMBER)
    with scene.ledger.paused():
        assert scene.ledger.forget(range(saved + 1, saved + 1_000_000_000)) > 0
    scene.judge()


def test_the_cluster_moves_back_to_etcd(scene: Scene) -> None:
    scene.move("Move back to etcd", "export.db", current_etcd_program("etcd"))
    scene.judge()
