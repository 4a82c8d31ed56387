"""The programs of the catalogue's PostgreSQL on a lone gulpd and MinIO. Without a cluster around them, an instance starts in seconds."""

import itertools
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from certificates import Authority
from conftest import PROGRAMS
from database_image import MOUNT, built_layers
from debian_mirror import DOCKERFILE
from harness import Processes
from hosts import Namespace
from laptop import PATIENCE
from local_cloud import own_network
from minio_harness import MinIO
from waiting import wait_until

HOST = "10.99.0.1"
IMAGE = DOCKERFILE.parent
ENVIRONMENT = dict(word.split("=", 1) for word in re.findall(r"(?ms)^ENV (.*?)\nUSER", DOCKERFILE.read_text())[0].replace("\\", "").split())
AS_USER = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--clear-groups", "--pdeathsig", "keep"]


def ip(command: str) -> None:
    subprocess.run(["ip", *command.split()], check=True)


@pytest.fixture(scope="session")
def image_layers() -> str:
    return ":".join(map(str, built_layers()))


class Bucket(MinIO):
    """The bucket `databases` behind TLS, and the inputs that lead an archive there."""

    def __init__(self, processes: Processes) -> None:
        identity = Authority(processes.directory / "bucket-authority").issue("bucket", (f"IP:{HOST}", f"DNS:{HOST}"))
        super().__init__(processes, host=HOST, identity=identity)
        self.authority, self.files = identity.ca.read_text(), self.folder / "data/databases"
        self.make_bucket("databases")

    @property
    def inputs(self) -> dict[str, str]:
        return {
            "ARCHIVE_URL": f"{self.url}/databases/prod", "ARCHIVE_REGION": self.region, "ARCHIVE_DAYS": "14",
            "ARCHIVE_ACCESS_KEY": self.access_key, "ARCHIVE_SECRET_KEY": self.secret_key, "ARCHIVE_PASSWORD": "open-sesame",
            "ARCHIVE_AUTHORITY": self.authority,
        }  # fmt: skip


class Instance:
    """One instance with its volume, which outlasts its runs."""

    def __init__(self, scene: "Scene", variables: dict[str, str], count: int) -> None:
        number = next(scene.numbers)
        self.scene, self.name, self.address = scene, f"instance-{number}", f"10.99.0.{number}"
        self.folder = scene.processes.directory / self.name
        self.namespace = Namespace()
        ip(f"link add cable{number} up master scene type veth peer eth0 netns {self.namespace.holder.pid}")
        self.namespace.ip(f"address add {self.address}/24 dev eth0")
        self.namespace.ip("link set eth0 up")
        self.variables = ENVIRONMENT | variables | {"MEGAM_FENCING_TOKEN": str(number), "MEGAM_NODE_ADDRESS": self.address}
        self.bindings = {"MEGAM_COUNT": str(count), "MEGAM_CLIENTS": "{}"}
        self.image, self.runs = IMAGE, 0
        self.process: subprocess.Popen | None = None

    def start(self, **variables: str) -> "Instance":
        """Begins a run in a new container, with these variables changed."""
        self.variables |= variables
        self.runs += 1
        shutil.rmtree(self.folder / "upper", ignore_errors=True)
        shutil.copytree(self.image, self.folder / "upper/opt/database", ignore=shutil.ignore_patterns("__pycache__"))
        for name in "volume", "megam":
            (self.folder / name).mkdir(exist_ok=True)
            os.chown(self.folder / name, 999, -1)
        (self.folder / "megam/outputs").unlink(missing_ok=True)
        self.bind()
        [link] = re.findall(r"(?m)^RUN (.*)", (self.image / "Dockerfile").read_text().partition("\nCOPY")[2])
        script = MOUNT + f"""mkdir -p root/var/lib/postgresql/volume root/megam
            mount --bind volume root/var/lib/postgresql/volume; mount --bind megam root/megam
            /usr/sbin/chroot root sh -ec '{link}'; exec /usr/sbin/chroot root {" ".join(AS_USER)} database start"""
        container = ["unshare", "--mount", "--ipc", "--pid", "--kill-child", "sh", "-ec", script, "sh", self.folder, self.scene.layers]
        self.process = self.scene.processes.start([*self.namespace.enter, *container], f"{self.name}.{self.runs}", env=self.variables)
        return self

    def bind(self, **values: str) -> None:
        self.bindings |= values
        (self.folder / "megam/draft").write_text("".join(f"{name}={value}\n" for name, value in self.bindings.items()))
        (self.folder / "megam/draft").rename(self.folder / "megam/bindings")

    @property
    def log(self) -> str:
        return (self.scene.processes.directory / f"{self.name}.{self.runs}.log").read_text(errors="replace")

    @property
    def outputs(self) -> dict[str, str]:
        file = self.folder / "megam/outputs"
        return dict(line.split("=", 1) for line in file.read_text().splitlines()) if file.exists() else {}

    @property
    def has_ended(self) -> bool:
        return self.process is None or self.process.poll() is not None

    def _first_process(self) -> int:
        assert self.process
        return int(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()[0])

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self.process and not self.has_ended:
            os.kill(self._first_process(), how)
            self.process.wait(PATIENCE)

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """None of its programs runs, as on a machine with far too much work. The kernel still answers."""
        pids = subprocess.check_output(["pgrep", "--ns", str(self._first_process()), "--nslist", "pid"], text=True).split()
        subprocess.run(["kill", "-STOP", *pids])
        yield
        subprocess.run(["kill", "-CONT", *pids])

    def run(self, *words: str, check: bool = True, text: str = "") -> subprocess.CompletedProcess[str]:
        """As `megam exec` does."""
        enter = ["/usr/bin/nsenter", f"--target={self._first_process()}", "--mount", "--ipc", "--pid", "--net", "--root", "--wd"]
        done = subprocess.run([*enter, *AS_USER, *words], env=self.variables, input=text, capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == 0 or not check, done.stdout + done.stderr
        return done

    def sql(self, statements: str, database: str = "postgres", check: bool = True) -> str:
        done = self.run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", database, text=statements, check=check)
        return (done.stdout + done.stderr).strip()

    def passes(self, check: str) -> bool:
        return subprocess.run(["curl", "-sfm5", "--noproxy", "*", "-o", os.devnull, f"http://{self.address}:8008/{check}"]).returncode == 0

    def reaches(self, check: str) -> bool:
        """Waits until it passes one of Patroni's checks, such as `primary` or `sync`. False if its run ends first."""
        wait_until(lambda: self.has_ended or self.passes(check), f"{self.name} to pass /{check}", seconds=PATIENCE)
        return not self.has_ended

    def serve(self, check: str = "primary") -> "Instance":
        assert self.reaches(check), self.log
        if check == "primary":
            # Patroni passes this check once it has the lock, and promotes PostgreSQL afterwards.
            wait_until(lambda: self.sql("SELECT pg_is_in_recovery()", check=False) == "f", f"{self.name} to take writes", seconds=PATIENCE)
        return self

    def refusal(self) -> str:
        """The last line of a run that must fail, which a failed launch shows."""
        assert not self.reaches("health"), "it runs"
        assert self.process and self.process.returncode == 1, self.log
        return self.log.splitlines()[-1]

    def await_restorable(self, after: float = 0) -> int:
        """Returns the time that it reports, as soon as that is later than `after`."""

        def reported() -> int | None:
            said = self.outputs.get("MEGAM_RESTORABLE_UNTIL", "")
            return int(said) if said.isdigit() and int(said) > after else None

        return wait_until(reported, f"{self.name} to report a restorable time", seconds=PATIENCE)

    def await_output(self, name: str, words: str) -> None:
        wait_until(lambda: words in self.outputs.get(name, ""), f"{self.name} to say {words!r} in {name}", seconds=PATIENCE)


class Scene:
    def __init__(self, processes: Processes, layers: str) -> None:
        self.processes, self.layers = processes, layers
        self.numbers = itertools.count(10)
        self.instances: list[Instance] = []
        ip("link add scene up type bridge")
        ip(f"address add {HOST}/24 dev scene")
        urls = [f"--{flag}-client-urls=http://{HOST}:2379" for flag in ("listen", "advertise")]
        self.store = processes.start([PROGRAMS / "gulpd", "--name=store", "--data-dir=store", *urls], "gulpd")
        self.bucket = Bucket(processes)

    def database(self, name: str, count: int = 1, /, **inputs: str) -> list[Instance]:
        """The instances of a new launch, which have not started yet."""
        launch = next(self.numbers)
        variables = {
            "HOME": "/tmp", "MEGAM_ASSEMBLY": name, "MEGAM_PREFIX": f"/app/{launch}/", "MEGAM_ENDPOINTS": f"http://{HOST}:2379",
            "MEGAM_NODE_PORT_SQL": "5432", "MEGAM_NODE_PORT_API": "8008", "MEGAM_BINDINGS": "/megam/bindings", "MEGAM_OUTPUTS": "/megam/outputs",
        } | {f"{user}_PASSWORD": f"{user.lower()}-{launch}" for user in ("SUPERUSER", "REPLICATION", "API")}  # fmt: skip
        self.instances += [Instance(self, variables | inputs | {"MEGAM_INDEX": str(index)}, count) for index in range(count)]
        return self.instances[-count:]

    def restore(self, name: str, source: str, moment: float | None = None) -> Instance:
        target = {"RESTORE_TO": as_input(moment)} if moment else {}
        return self.database(name, RESTORE_FROM=source, **self.bucket.inputs, **target)[0].start()


def as_input(moment: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(moment)) + f".{int(moment % 1 * 1e6):06}Z"


@pytest.fixture
def scene(image_layers: str, tmp_path: Path) -> Iterator[Scene]:
    processes = Processes(tmp_path)
    with own_network():
        instances: list[Instance] = []
        try:
            scene = Scene(processes, image_layers)
            instances = scene.instances
            yield scene
        finally:
            processes.end_all()
            for instance in instances:
                instance.namespace.end()
            print(processes.tails(25))
            for folder in filter(Path.is_dir, tmp_path.iterdir()):
                shutil.rmtree(folder, ignore_errors=True)
