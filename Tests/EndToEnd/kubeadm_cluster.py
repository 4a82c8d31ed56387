"""Three control plane nodes with kubeadm's certificates and manifests, each on a host without a route to the outside.

`Node` plays the kubelet: it runs the command of each manifest. A node's /etc/kubernetes and /var/lib are in its host's folder.
"""

import contextlib
import http.client
import json
import re
import shutil
import ssl
import subprocess
import textwrap
from base64 import b64decode
from pathlib import Path
from typing import Any

import yaml
from harness import ROOT, built, clean_environment, current_etcd_program
from hosts import Host
from identity import USER
from namespace_sockets import socket_in
from waiting import wait_until

PROGRAMS = ROOT / ".build-kubernetes/bin"
GUIDE = ROOT / "docs/store/kubernetes.md"
MEMBER, API_SERVER, CONTROLLER_MANAGER = "etcd", "kube-apiserver", "kube-controller-manager"
# The files that `kubeadm join --control-plane` takes from the first node.
SHARED_KEYS = ["sa.key", "sa.pub", *(f"{name}.{kind}" for name in ("ca", "front-proxy-ca", "etcd/ca") for kind in ("crt", "key"))]
# kubeadm writes the flags of etcd 3.6. gulpd gets them unchanged, and etcd 3.5.16 gets its own names for them.
FLAGS_OF_ETCD_3_5 = {
    "--feature-gates=InitialCorruptCheck=true": "--experimental-initial-corrupt-check=true",
    "--watch-progress-notify-interval=5s": "--experimental-watch-progress-notify-interval=5s",
}
# What a call of an API server that is down or stuck may raise.
NO_ANSWER = (OSError, http.client.HTTPException)


def guide_section(title: str) -> str:
    return GUIDE.read_text().partition(f"\n## {title}\n")[2].partition("\n## ")[0]


def guide_steps(title: str) -> list[str]:
    """The commands of each numbered step in a section of the guide."""
    return [textwrap.dedent(block) for block in re.findall(r"(?m)(?:^ {7}.*\n)+", guide_section(title))]


class Node:
    """`disk_library` is chaos/refusing.c, which gulpd loads. It takes its orders from the folder `disk_orders`."""

    def __init__(self, host: Host, disk_library: Path) -> None:
        self.host, self.name = host, host.name
        self.folder = host.directory / "etc/kubernetes"
        self.peer = f"{host.name}=https://{host.address}:2380"
        self.disk_library = disk_library
        self.disk_orders = host.directory / "disk-orders"
        self.pods: dict[str, subprocess.Popen] = {}
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)

    def run_kubeadm(self, earlier: list["Node"]) -> None:
        """Writes the files of `kubeadm init`, or those of a node that joins the `earlier` ones."""
        assert (PROGRAMS / "kubeadm").exists(), f"no Kubernetes in {PROGRAMS}; run: bash cluster/install-deps.sh long"
        for folder in (self.folder / "pki/etcd", self.host.directory / "var/lib", self.disk_orders):
            folder.mkdir(parents=True)
        joining = {}
        if earlier:
            joining = {"initial-cluster": ",".join(node.peer for node in [*earlier, self]), "initial-cluster-state": "existing"}
            for name in SHARED_KEYS:
                shutil.copy(earlier[0].folder / "pki" / name, self.folder / "pki" / name)
        node = {
            "kind": "InitConfiguration",
            "localAPIEndpoint": {"advertiseAddress": self.host.address},
            "nodeRegistration": {"name": self.name, "criSocket": "unix:///no-runtime"},
        }
        cluster = {
            "kind": "ClusterConfiguration",
            # Without a version, kubeadm would look the latest one up.
            "kubernetesVersion": subprocess.check_output([PROGRAMS / "kubeadm", "version", "--output=short"], text=True).strip(),
            "etcd": {"local": {"extraArgs": [{"name": name, "value": value} for name, value in joining.items()]}},
            # The default of five minutes is longer than the test.
            "apiServer": {"extraArgs": [{"name": "etcd-compaction-interval", "value": "10s"}]},
        }
        documents = [{"apiVersion": "kubeadm.k8s.io/v1beta4", **document} for document in (node, cluster)]
        (self.host.directory / "kubeadm.yaml").write_text(yaml.safe_dump_all(documents))
        phases = ["certs all", "kubeconfig super-admin", "etcd local", "control-plane apiserver"]
        if not earlier:
            phases += ["kubeconfig controller-manager", "control-plane controller-manager"]
        for phase in phases:
            kubeadm = [f"{PROGRAMS}/kubeadm", "init", "phase", *phase.split(), f"--rootfs={self.host.directory}", "--config=/kubeadm.yaml"]
            subprocess.run(["nsenter", f"--target={self.host.holder.pid}", "--net", "--uts", *kubeadm], check=True, timeout=180)
        subprocess.run(["chown", "--recursive", f"{USER}:", self.host.directory], check=True)
        self._load_admin_certificate()

    def _load_admin_certificate(self) -> None:
        user = yaml.safe_load((self.folder / "super-admin.conf").read_text())["users"][0]["user"]
        file = self.folder / "super-admin.pem"
        file.write_bytes(b64decode(user["client-certificate-data"]) + b64decode(user["client-key-data"]))
        self.tls.load_cert_chain(file)
        self.tls.load_verify_locations(self.folder / "pki/ca.crt")

    def _with_own_paths(self, text: str) -> str:
        return re.sub(r"/etc/kubernetes|/var/lib/", lambda path: f"{self.host.directory}{path[0]}", text)

    # The kubelet's part.

    def _manifest(self, pod: str) -> Path:
        return self.folder / f"manifests/{pod}.yaml"

    def command(self, pod: str) -> list[str]:
        words = yaml.safe_load(self._manifest(pod).read_text())["spec"]["containers"][0]["command"]
        return [self._with_own_paths(word) for word in words]

    def start(self, pod: str) -> None:
        program, *flags = self.command(pod)
        if program == "gulpd":
            argv = ["env", f"LD_PRELOAD={self.disk_library}", f"REFUSING={self.disk_orders}", built("gulpd"), *flags]
        elif program == "etcd":
            argv = [current_etcd_program("etcd"), *(FLAGS_OF_ETCD_3_5.get(flag, flag) for flag in flags)]
        else:
            argv = [PROGRAMS / program, *flags]
        self.pods[pod] = self.host.start(f"{self.name}-{program}", *argv)

    def stop(self, pod: str) -> None:
        process = self.pods.pop(pod)
        process.terminate()
        if pod == API_SERVER:
            # It would wait a minute for its watchers. The kubelet too kills it after a grace period.
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(1)
            process.kill()
        wait_until(lambda: process.poll() is not None, f"{pod} on {self.name} to end")

    def kill(self, pod: str) -> None:
        process = self.pods.pop(pod)
        process.kill()
        process.wait(60)

    def follow_manifests(self) -> None:
        """Starts and stops the member and the API server as their manifests come and go. Neither may end by itself."""
        for pod in (MEMBER, API_SERVER):
            if pod in self.pods:
                assert self.pods[pod].poll() is None, f"{pod} on {self.name} has ended"
                if not self._manifest(pod).exists():
                    self.stop(pod)
            elif self._manifest(pod).exists():
                self.start(pod)

    def wait_ready(self, pod: str) -> None:
        """Waits for the manifest's readiness probe."""
        container = yaml.safe_load(self._manifest(pod).read_text())["spec"]["containers"][0]
        probe, port = container["readinessProbe"]["httpGet"], container["ports"][0]["containerPort"]

        def is_ready() -> bool:
            assert self.pods[pod].poll() is None, f"{pod} on {self.name} has ended"
            with contextlib.suppress(*NO_ANSWER), contextlib.closing(self._connect(probe["host"], port, probe["scheme"], 15)) as connection:
                connection.request("GET", probe["path"])
                return connection.getresponse().status == 200
            return False

        wait_until(is_ready, f"{pod} on {self.name} to be ready")

    # The clients' part.

    def _connect(self, address: str, port: int, scheme: str, timeout: float | None) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection(address, port)
        # After a failure it would connect again from the test's own network.
        connection.auto_open = 0
        with socket_in(self.host) as plain:
            plain.settimeout(timeout)
            plain.connect((address, port))
            connection.sock = self.tls.wrap_socket(plain, server_hostname=address) if scheme == "HTTPS" else plain.dup()
        return connection

    def connect(self, timeout: float | None = 60) -> http.client.HTTPConnection:
        """A connection to this node's API server."""
        return self._connect(self.host.address, 6443, "HTTPS", timeout)

    def call(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        with contextlib.closing(self.connect()) as connection:
            return call(connection, method, path, body)

    def shell(self, commands: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs commands in the shell that the guide prepares."""
        preparation = re.findall(r"(?s)```sh\n(.*?)```", guide_section("Prepare"))[0]
        preparation = preparation.replace("NAME=vm1 ADDRESS=10.0.0.1", f"NAME={self.name} ADDRESS={self.host.address}")
        script = self._with_own_paths(preparation.replace("10.0.0.", "10.77.0.") + commands)
        path = f"{Path(built('gulpctl')).parent}:{Path(current_etcd_program('etcdutl')).parent}:/usr/bin:/bin"
        argv = self.host.inside(["env", f"PATH={path}", "bash", "-euc", script])
        done = subprocess.run(argv, env=clean_environment(), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180)
        assert done.returncode == 0 or not check, f"{self.name}: {commands}\n{done.stdout}{done.stderr}"
        return done

    def gulpctl(self, arguments: str) -> Any:
        """Asks this node's member, and returns the JSON."""
        return json.loads(self.shell(f"gulpctl --command-timeout 60s --write-out json {arguments}").stdout)

    def status(self) -> dict[str, Any]:
        return self.gulpctl("endpoint status")[0]["Status"]

    def leads(self) -> bool:
        status = self.status()
        return status.get("leader") == status["header"]["member_id"]


def call(connection: http.client.HTTPConnection, method: str, path: str, body: object = None) -> tuple[int, Any]:
    """Returns the status and the JSON of an API server's answer."""
    headers = {"Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
    connection.request(method, path, None if body is None else json.dumps(body), headers)
    answer = connection.getresponse()
    text = answer.read()
    return answer.status, json.loads(text) if answer.getheader("Content-Type") == "application/json" else text


def start_on_etcd(hosts: list[Host], disk_library: Path) -> list[Node]:
    """Grows etcd node by node, as kubeadm does. So each manifest has another --initial-cluster, which the guide leaves as it is."""
    nodes: list[Node] = []
    for host in hosts:
        node = Node(host, disk_library)
        node.run_kubeadm(nodes)
        if nodes:
            # etcd refuses until its members have been connected for five seconds.
            add = f"etcdctl member add {node.name} --peer-urls https://{host.address}:2380"
            wait_until(lambda: nodes[0].shell(add, check=False).returncode == 0, f"etcd to add {node.name}")
        node.start(MEMBER)
        node.wait_ready(MEMBER)
        nodes.append(node)
    # One API server creates the roles and namespaces, so the others need less CPU for their start.
    for node in nodes:
        node.start(API_SERVER)
        node.wait_ready(API_SERVER)
    nodes[0].start(CONTROLLER_MANAGER)
    return nodes
