"""gulpd and etcd 3.5.16 beside each other, asked the same things."""

import os
import shutil
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "EndToEnd"))

from certificates import Authority
from comparer import difference, plain
from harness import ROOT, Cluster, Processes, Server, current_etcd
from messages import pb
from session import Session, op_delete, op_put, op_txn

FILLER_KEY = b"\xff\xff filler"


def gulpd():
    """The release build, or what GULP_SERVER names."""
    binary = os.environ.get("GULP_SERVER") or str((ROOT / ".build/release/gulpd").resolve())
    assert os.access(binary, os.X_OK), f"no server at {binary}; build it with: make release"
    return Server(os.path.abspath(binary), "gulpd")


def enable_logins(session: Session, password: str | None = None) -> None:
    """Adds root, without a password if none is given, and switches logins on."""
    session.call("UserAdd", name="root", password=password or "", options=pb.UserAddOptions(no_password=not password))
    session.call("UserGrantRole", user="root", role="root")
    assert session.call("AuthEnable"), session.transcript[-3:]


class Pair:
    """An etcd and a gulpd of `size` members each; of three, a follower is asked.

    A secure pair has mutual TLS for clients and peers, and logins on. Its client is root, by its certificate's name.
    """

    def __init__(self, size=1, flags=(), secure=False):
        self.secure = secure
        self.size = size
        self.directory = Path(tempfile.mkdtemp(prefix="gulp-conformance-"))
        self.processes = {}
        self.clusters = []
        self.scene = None
        self._threads = ThreadPoolExecutor(2)
        try:
            self.targets = list(
                self._threads.map(lambda server: self._start(server, flags), [current_etcd(), gulpd()])
            )
        except BaseException:
            self.end()
            raise

    def _start(self, server, flags):
        directory = self.directory / server.kind
        directory.mkdir()
        processes = self.processes[server.kind] = Processes(directory)
        cluster = Cluster(server, processes, self.size, flags=flags, token="conformance")
        self.clusters.append(cluster)
        if self.secure:
            authority = Authority(directory / "authority")
            root = authority.issue("root").grpc_credentials()
            for member in cluster.secure(authority).members:
                member.credentials = root
        cluster.start()
        leader = cluster.leader()
        if self.secure:
            enable_logins(Session(leader.channel))
        return next((member for member in cluster.members if member is not leader), leader)

    def end(self):
        self._threads.shutdown()
        for cluster in self.clusters:
            cluster.close()
        for processes in self.processes.values():
            processes.end_all()
        shutil.rmtree(self.directory, ignore_errors=True)

    def tails(self):
        return "\n".join(processes.tails() for processes in self.processes.values())

    def both(self, work):
        """`work(session)` for etcd and for gulpd at the same time; answers both results."""
        sessions = [Session(target.channel, self.size == 1, asks_etcd=target is self.targets[0]) for target in self.targets]
        return self.on_threads(work, sessions)

    def on_threads(self, work, items):
        """`work` on both items at the same time; answers both results."""
        return list(self._threads.map(work, items))

    def level(self):
        """Brings both to an empty key space at one revision, whatever an earlier case has left."""
        self.scene = None

        def clear(session):
            session.delete(b"\0", b"\0")
            for lease in session.call("LeaseLeases").leases:
                session.revoke(lease.ID)
            return session.get("none").header.revision

        revisions = self.both(clear)
        for target, revision in zip(self.targets, revisions):
            session = Session(target.channel)
            for _ in range(max(revisions) - revision):
                # One revision that leaves nothing behind.
                session.txn(success=[op_txn(success=[op_put(FILLER_KEY)]), op_txn(success=[op_delete(FILLER_KEY)])])

    def enter(self, scene):
        """Makes the writes that the next cases look at, unless they are there."""
        if scene is not None and self.scene is scene:
            return
        self.level()
        if scene is not None:
            self.both(scene)
        self.scene = scene

    def run(self, case):
        """Runs a case on both; answers the plain transcripts of etcd and of gulpd."""
        self.enter(case.scene)

        def work(session):
            # A scene's cases share what it has noted about its revisions.
            session.revision = session.get("none").header.revision
            session.transcript.clear()
            try:
                case.run(session)
                session.close()
            finally:
                session.drop()
            return [(text, plain(answer, session.given_leases)) for text, answer in session.transcript]

        return self.both(work)


def judge(case, transcripts):
    """None if gulpd answered as etcd does; else the first difference in words."""
    etcd, found = transcripts
    if case.later is not None:
        assert first_difference(
            etcd, found
        ), f"etcd 3.5.16 answers like gulpd: no difference of {case.later.release} is left"
        case.later.apply(etcd)
    return first_difference(etcd, found)


def first_difference(etcd, found):
    for (text, expected), (_, answer) in zip(etcd, found):
        reason = difference(expected, answer)
        if reason:
            return f"{text}\n{reason}"
    if len(etcd) != len(found):
        return f"etcd answered {len(etcd)} calls, gulpd {len(found)}"
    return None
