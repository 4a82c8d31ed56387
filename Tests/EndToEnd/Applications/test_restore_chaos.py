"""Seeded faults strike restores. The instance must end on its old data or on the restored, as its request says: docs/contributing/chaos.md.

    GULP_SEED      repeats the schedule (printed; the timing of processes is not repeated)
    GULP_STRIKES   the number of faults
    GULP_FAULTS    only these kinds, separated by commas
"""

import contextlib
import itertools
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import generations
import pytest
from bucket_front import DROP, Disturbance, Front
from discovery_harness import make_certificate
from harness import Processes, Server
from launch_harness import Programs, Site, component, live_runs, process_state, running_site
from live_folder import contents_in, paths_in
from minio_harness import MinIO
from test_buckets import deny_packs
from test_volumes import NEVER, node_of
from waiting import LIMIT_SECONDS, no_complaint, wait_until

pytestmark = [pytest.mark.long("buckets"), pytest.mark.needs_root("it mounts file systems"), pytest.mark.gulpd_only("etcd has no secure clusters")]

# n1 runs no instance and is never struck.
NODES = ("n2", "n3")
DISK_BYTES = 4 << 30
SAVED = "saved"
BUCKET_FAULTS: dict[str, Disturbance] = {"bucket-drops": lambda _: DROP, "bucket-busy": lambda _: 503, "bucket-refuses": deny_packs}
FAULTS = ["kill", "power-cut", "engine", "full-disk", *BUCKET_FAULTS]
# The volumes of each component.
LAYOUTS = {"alone": {"db": ["data", "index", "files"]}, "shared": {"db": ["common", "data"], "web": ["common", "files"]}}


@pytest.fixture(autouse=True)
def time_limit() -> None:
    """Replaces the limit of other tests. A run is as long as its schedule, and each of its waits has a limit."""


@dataclass(frozen=True)
class Strike:
    fault: str
    layout: str
    order: str
    point: str
    #: The one whose fetch is the point.
    volume: str
    #: The seconds from the point to the fault.
    delay: float
    #: The fault ends after so many seconds, or when the request has ended and the assembly runs.
    seconds: int
    #: Whether the fault meets the node that the instance leaves, instead of the one that it goes to.
    hits_origin: bool


def schedule(seed: int, count: int, faults: Sequence[str]) -> list[Strike]:
    """Each kind of fault comes once before any comes again."""
    rng = random.Random(seed)
    strikes: list[Strike] = []
    while len(strikes) < count:
        for fault in rng.sample(faults, len(faults)):
            order = rng.choice(["here", "elsewhere"] if fault in BUCKET_FAULTS else ["here", "elsewhere", "undo"])
            points = ["stop", "swap", "swap", "start"] + ([] if order == "undo" else ["fetch", "fetch"])
            point = "fetch" if fault in BUCKET_FAULTS else rng.choice(points)
            delay = round(rng.uniform(0, {"fetch": 2, "stop": 0.05, "swap": 0, "start": 0.5}[point]), 3)
            # The longer ones outlast a node's lease, and the engine's patience with a request.
            seconds = rng.choice([1, 1, 15, 45])
            layout = rng.choice(list(LAYOUTS))
            volume = rng.choice([volume for volumes in LAYOUTS[layout].values() for volume in volumes])
            strikes.append(Strike(fault, layout, order, point, volume, delay, seconds, order != "here" and rng.random() < 0.25))
    return strikes[:count]


class Subject:
    """An assembly with one backup. It goes through all strikes of its layout, and gets a new generation before each."""

    def __init__(self, site: Site, public: Path, word: str, layout: dict[str, list[str]]) -> None:
        self.site, self.name = site, site.name(word)
        self.instances = {f"{self.name}.{name}.0": volumes for name, volumes in layout.items()}
        self.first = next(iter(self.instances))
        self.volumes = sorted({volume for volumes in layout.values() for volume in volumes})
        self.journal = public / f"{word}.starts"
        self.journal.touch()
        self.journal.chmod(0o666)
        self.present = SAVED
        self.numbers = itertools.count(1)
        #: The generations that the test has written and not overwritten.
        self.written: list[str] = []
        #: The generation that an undoing would bring back.
        self.former: str | None = None
        site.launch(word, *(self._component(name, volumes) for name, volumes in layout.items()))
        self.fill(SAVED)
        self.wait_listed()
        for instance in self.instances:
            site.megam("backups", "run", instance, "--wait")

    def _component(self, name: str, volumes: list[str]) -> dict[str, Any]:
        saved = [volume for volume in volumes if volume != "common" or name == "db"]
        return dict(component(
            name, os.path.realpath(sys.executable), "-S", "-E", "-B", str(self.journal.with_name("generations.py")), str(self.journal), *volumes,
            volumes={volume: {"shared": volume == "common"} for volume in volumes}, backup={"schedule": NEVER, "volumes": saved},
            requirements={"zone": "struck"}, ready_after="500ms",
        ))  # fmt: skip

    @property
    def node(self) -> str:
        return node_of(self.site, self.first)

    def folders(self, node: str, pattern: str) -> list[Path]:
        return paths_in(self.site.agent(node).data, f"agent/volumes/*/{self.name}.*{pattern}")

    def fill(self, generation: str) -> None:
        for volume in self.volumes:
            [folder] = self.folders(self.node, f".{volume}/data")
            generations.write(folder, volume, generation)
        self.present = generation

    def write_anew(self) -> None:
        self.written = [each for each in self.written if each != self.present] + [f"written-{next(self.numbers)}"]
        self.fill(self.written[-1])

    def wait_listed(self) -> None:
        wait_until(lambda: all(each["isListed"] for each in self.site.megam("backups", "list", self.name, "--json").json), "the backups' list")

    def starts(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.journal.read_text().split("\n")[:-1]]

    def served(self, instance: str) -> dict[str, str]:
        """Asks the running process for the generation of each of its volumes."""
        pid = self.site.report(self.name, instance)["pid"]
        start = wait_until(lambda: next((each for each in reversed(self.starts()) if each["pid"] == pid), None), f"{instance} to listen")
        with socket.create_connection(("127.0.0.1", start["port"]), LIMIT_SECONDS) as connection, connection.makefile() as answer:
            return dict(json.load(answer)["volumes"])

    def lost(self) -> list[tuple[str, str]]:
        """Lists each volume and written generation that no listed volume has whole."""
        listed = {(key.split("/")[3], key.rpartition("/")[2].replace(":", ".")) for key in self.site.keys("/megam/volumes/")}
        kept = {
            (volume, generations.read(folder, volume))
            for node in NODES for volume in self.volumes for folder in self.folders(node, f".{volume}*/data") if (node, folder.parent.name) in listed
        }  # fmt: skip
        return [(volume, generation) for volume in self.volumes for generation in self.written if (volume, generation) not in kept]

    def judge(self) -> None:
        """Demands that it runs on the present generation alone, and that nothing else is lost or left."""
        self.site.wait_settled(self.name)
        stages = "agent/volumes/*/*+*"
        wait_until(lambda: no_complaint([path for node in NODES for path in paths_in(self.site.agent(node).data, stages)]), "the stages to go")
        self.site.wait_settled(self.name)
        for instance, volumes in self.instances.items():
            served = self.served(instance)
            assert served == dict.fromkeys(volumes, self.present), f"{instance} serves {served}, and by its request it has {self.present}"
        for volume in self.volumes:
            held = [generations.read(folder, volume) for folder in self.folders(self.node, f".{volume}/data")]
            assert held == [self.present], f"the volume {volume} has {held}, and by the request it has {self.present}"
        wait_until(lambda: no_complaint(self.lost()), "all former content to be a volume")


def descendants(pid: int) -> list[int]:
    children = [int(word) for text in contents_in(Path(f"/proc/{pid}"), "task/*/children").values() for word in text.split()]
    return children + [each for child in children for each in descendants(child)]


def resize(disk: Path, size: int) -> bool:
    return subprocess.run(["mount", "-n", "-o", f"remount,size={size}", disk], capture_output=True).returncode == 0


def inodes(folders: Sequence[Path]) -> list[int | None]:
    def inode(folder: Path) -> int | None:
        with contextlib.suppress(FileNotFoundError):
            return folder.stat().st_ino
        return None

    return [inode(folder) for folder in folders]


def catch(has_come: Callable[[], object], what: str) -> None:
    """Asks far more often than `wait_until`, because a swap takes milliseconds."""
    end = time.monotonic() + LIMIT_SECONDS
    while not has_come():
        assert time.monotonic() < end, f"waited in vain for the {what}"
        time.sleep(0.0002)


class Run:
    def __init__(self, site: Site, front: Front, public: Path) -> None:
        self.site, self.front, self.public = site, front, public
        self.subjects: dict[str, Subject] = {}
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        print(f"    {time.monotonic() - self.began:5.1f} s  {text}", flush=True)

    def play(self, strikes: Sequence[Strike]) -> dict[int, str]:
        """Returns the findings by their strikes' numbers. After a finding it goes on with a new assembly."""
        findings = {}
        for number, strike in enumerate(strikes, 1):
            print(f"strike {number} at {time.strftime('%X')}: {strike}", flush=True)
            self.began = time.monotonic()
            if strike.layout not in self.subjects:
                self.subjects[strike.layout] = Subject(self.site, self.public, f"{strike.layout}{number}", LAYOUTS[strike.layout])
            subject = self.subjects[strike.layout]
            try:
                self.strike(strike, subject)
            except AssertionError as error:
                findings[number] = str(error).partition("\n")[0]
                self.say(f"FOUND {error}\n{self.site.megam('why', subject.name, expect=None).text}")
                self.site.megam("destroy", self.subjects.pop(strike.layout).name, "--volumes", "--wait")
        return findings

    def strike(self, strike: Strike, subject: Subject) -> None:
        # An order that has outlived its request shows here.
        subject.judge()
        if strike.order == "undo" and subject.former is None:
            subject.write_anew()
            subject.wait_listed()
            self.site.megam("backups", "restore", subject.first, "--wait")
            subject.former, subject.present = subject.present, SAVED
            subject.judge()
        subject.write_anew()
        subject.wait_listed()
        old, restored = subject.present, subject.former if strike.order == "undo" else SAVED
        assert restored
        earlier = len(subject.starts())
        state = self.disturb(strike, subject)
        assert state in ("done", "failed"), f"the request is {state}, which names neither data"
        subject.present, subject.former = (restored, old) if state == "done" else (old, None)
        subject.judge()
        for start in subject.starts()[earlier:]:
            assert set(start["volumes"].values()) in ({old}, {restored}), f"a run has started on {start['volumes']}"
        self.say(f"it serves {subject.present} on {subject.node}")

    def disturb(self, strike: Strike, subject: Subject) -> str:
        """Gives the order, lets the fault come and go, and returns the request's final state."""
        origin = subject.node
        [other] = set(NODES) - {origin}
        words = {"here": [], "elsewhere": ["--to", other], "undo": ["--undo"]}[strike.order]
        target = other if strike.order == "elsewhere" else origin
        if strike.order == "undo":
            kept = {node: [generations.read(each, "data") for each in subject.folders(node, ".data*/data")] for node in NODES}
            [target] = [node for node in NODES if subject.former in kept[node]]
        victim = origin if strike.hits_origin else target
        has_come = self.point(strike, subject, target)
        with ThreadPoolExecutor() as pool:
            order = pool.submit(self.site.megam, "backups", "restore", subject.first, *words, "--json")
            catch(lambda: has_come() or (order.done() and order.exception() and order.result()), strike.point)
            if strike.delay:
                time.sleep(strike.delay)
            with self.fault(strike.fault, victim):
                there = [folder.name.removeprefix(subject.name) for folder in subject.folders(target, "") if "-replaced-" not in folder.name]
                self.say(f"{subject.name} from {origin} to {target}: {strike.fault} with {victim}, while {target} has {' '.join(there)}")
                end, has_ended = time.monotonic() + strike.seconds, self.follower(order.result().json["request"]["id"])
                while (not has_ended() or self.site.unsettled(subject.name)) and time.monotonic() < end:
                    time.sleep(0.5)
        self.say("the fault has ended")
        self.site.wait_up()
        return wait_until(has_ended, "the request to end")

    def follower(self, request: str) -> Callable[[], str | None]:
        """Returns a function that prints each change of a request, and gives its state once that is final."""
        seen = [""]

        def final_state() -> str | None:
            now = self.site.megam("requests", request, "--json", expect=None).json
            if (line := f"the request is {now['state']}: {now.get('reason', '')}") != seen[-1]:
                seen.append(line)
                self.say(line)
            return None if now["state"] in ("queued", "working") else str(now["state"])

        return final_state

    def point(self, strike: Strike, subject: Subject, target: str) -> Callable[[], object]:
        """Returns a condition that becomes true at the strike's point of the next order."""
        pid, length = self.site.report(subject.name, subject.first)["pid"], subject.journal.stat().st_size
        own = [folder for volume in subject.volumes for folder in subject.folders(subject.node, f".{volume}")]
        root, there = self.site.agent(subject.node).data, self.site.agent(target).data
        folders = [there / folder.relative_to(root) for folder in own]
        before = inodes(folders)

        def has_started() -> bool:
            return subject.journal.stat().st_size > length

        # An undoing on another node may have nothing to swap.
        return {
            "fetch": lambda: subject.folders(target, f".{strike.volume}+partial*") or has_started(),
            "stop": lambda: process_state(pid) in ("Z", None),
            "swap": lambda: inodes(folders) != before or has_started(),
            "start": has_started,
        }[strike.point]

    @contextlib.contextmanager
    def fault(self, name: str, node: str) -> Iterator[None]:
        agent = self.site.agent(node)
        with contextlib.ExitStack() as ends:
            if name in BUCKET_FAULTS:
                ends.enter_context(self.front.disturbed(BUCKET_FAULTS[name]))
            elif name == "full-disk":
                # The kernel refuses to shrink the disk if a file has grown meanwhile.
                wait_until(lambda: resize(agent.data, shutil.disk_usage(agent.data).used), "the disk to be full")
                ends.callback(resize, agent.data, DISK_BYTES)
            elif name == "power-cut":
                agent.freeze()
                runs = [run for each in live_runs(self.site.tag).values() for run in each if run.node == node]
                for pid in {*descendants(agent.process.pid), *(pid for run in runs for pid in [run.guard, *run.pids] if pid)}:
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
                ends.callback(agent.kill().start)
            else:
                ends.callback((self.site.engines[0] if name == "engine" else agent).kill().start)
            yield


@pytest.fixture
def run(server: Server, programs: Programs, processes: Processes, monkeypatch: pytest.MonkeyPatch) -> Iterator[Run]:
    minio = MinIO(processes)
    minio.make_bucket("offsite")
    certificate, key = make_certificate(processes.directory, "IP:127.0.0.1")
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    monkeypatch.setenv("MEGAM_S3_ACCESS_KEY", MinIO.access_key)
    monkeypatch.setenv("MEGAM_S3_SECRET_KEY", MinIO.secret_key)
    with contextlib.ExitStack() as ends, Front(minio.address, certificate, key) as front:
        # The components' users cannot enter the test's own folder.
        public = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="gulp-starts-", dir="/tmp")))
        public.chmod(0o755)
        shutil.copy(generations.__file__, public)

        def prepare(site: Site) -> None:
            for agent in map(site.agent, NODES):
                agent.flags = ("--agent-zone", "struck")
                subprocess.run(["mount", "-n", "--mkdir", "-t", "tmpfs", "-o", f"size={DISK_BYTES},mode=711", "disk", agent.data], check=True)
                ends.callback(subprocess.run, ["umount", "-n", "--lazy", agent.data], check=True)

        with running_site(server, programs, processes, prepare, agents=3, engines=1, lease=10, engine_lease=5) as site:
            site.megam("offsite", "set", f"s3:{front.url}/offsite/shop", "--region", minio.region)
            yield Run(site, front, public)


def test_a_struck_restore_leaves_the_old_data_or_the_restored_and_says_which(run: Run) -> None:
    seed = int(os.environ.get("GULP_SEED") or random.SystemRandom().randrange(1 << 32))
    faults = (os.environ.get("GULP_FAULTS") or ",".join(FAULTS)).split(",")
    assert set(faults) <= set(FAULTS), f"set GULP_FAULTS to some of {', '.join(FAULTS)}"
    print(f"seed of the faults: GULP_SEED={seed}")
    findings = run.play(schedule(seed, int(os.environ.get("GULP_STRIKES") or 3), faults))
    assert findings == {}, f"repeat it by make chaos WORKLOAD=restores SEED={seed}"
    for subject in run.subjects.values():
        subject.judge()
