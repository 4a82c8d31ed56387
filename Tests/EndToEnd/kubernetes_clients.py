"""Clients of Kubernetes that judge its store: writers with a ledger, and informers.

They use PodTemplates, because no controller changes those, and because the answer to a deletion has its resourceVersion.
"""

import contextlib
import itertools
import json
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

from kubeadm_cluster import NO_ANSWER, Node, call

TEMPLATES = "/api/v1/namespaces/default/podtemplates"
POD = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "never-pulled"}]}}


@dataclass(frozen=True)
class Write:
    """An object after a write. `value` is None after a deletion."""

    name: str
    value: str | None
    revision: int

    @classmethod
    def of(cls, item: dict[str, Any], is_deletion: bool = False) -> "Write":
        metadata = item["metadata"]
        return cls(metadata["name"], None if is_deletion else metadata["annotations"]["value"], int(metadata["resourceVersion"]))


class Refused(Exception):
    """An API server has answered with an error."""


def list_templates(node: Node) -> tuple[dict[str, Write], int]:
    """A consistent list in pages, and its resourceVersion."""
    found: dict[str, Write] = {}
    token = ""
    while True:
        status, page = node.call("GET", f"{TEMPLATES}?limit=200&continue={quote(token)}")
        if status != 200:
            raise Refused(page)
        found |= {write.name: write for write in map(Write.of, page["items"])}
        if not (token := page["metadata"].get("continue")):
            return found, int(page["metadata"]["resourceVersion"])


class Ledger:
    """Writes without end, and records what was acknowledged. Each object is created, changed and, three times in four, deleted.

    Each node has a writer, which tries the other nodes after a failure. It never touches an object again whose write has failed.
    """

    PAUSE_SECONDS = 0.1

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.acknowledged: list[Write] = []
        # The value of each object's last write, if that may or may not have happened.
        self.unanswered: dict[str, str | None] = {}
        self.pause_seconds = self.PAUSE_SECONDS
        self._ended = threading.Event()
        self._locks = [threading.Lock() for _ in nodes]
        self._threads = [threading.Thread(target=self._write, args=[number], daemon=True) for number in range(len(nodes))]
        for thread in self._threads:
            thread.start()

    def end(self) -> None:
        self._ended.set()

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            for lock in self._locks:
                stack.enter_context(lock)
            assert all(thread.is_alive() for thread in self._threads), "a writer has crashed"
            yield

    @contextlib.contextmanager
    def at_full_speed(self) -> Iterator[None]:
        self.pause_seconds = 0.001
        try:
            yield
        finally:
            self.pause_seconds = self.PAUSE_SECONDS

    def _write(self, writer: int) -> None:
        numbers = itertools.count()
        for node in itertools.cycle(self.nodes[writer:] + self.nodes[:writer]):
            if self._ended.wait(self.PAUSE_SECONDS):
                return
            with contextlib.suppress(Refused, *NO_ANSWER), contextlib.closing(node.connect(timeout=3)) as connection:
                # A writer soon moves on, so that an API server that has recovered gets writes again.
                for number in itertools.islice(numbers, 10):
                    name = f"w{writer}-{number}"
                    for method, value in [("POST", "created"), ("PATCH", "changed"), ("DELETE", None)][: 3 if number % 4 else 2]:
                        self._ended.wait(self.pause_seconds)
                        with self._locks[writer]:
                            self.unanswered[name] = value
                            body = {"metadata": {"name": name, "annotations": {"value": value}}, "template": POD} if value else None
                            status, answer = call(connection, method, TEMPLATES if method == "POST" else f"{TEMPLATES}/{name}", body)
                            # A deletion that finds nothing must not excuse the loss of its object.
                            if status < 300 or status == 404:
                                del self.unanswered[name]
                            if status >= 300:
                                raise Refused(answer)
                            self.acknowledged.append(Write.of(answer, is_deletion=value is None))

    def forget(self, revisions: range) -> int:
        """Drops the writes that a restore has undone, and returns their number. Call it while the writers pause."""
        before = len(self.acknowledged)
        self.acknowledged = [write for write in self.acknowledged if write.revision not in revisions]
        return before - len(self.acknowledged)

    def contradictions(self, listed: dict[str, Write]) -> list[str]:
        """The objects of which a list has neither the last acknowledged write nor a later one without an answer."""
        last = {write.name: write for write in self.acknowledged}
        found = []
        for name in last.keys() | listed.keys():
            expected = last[name] if name in last and last[name].value else None
            actual = listed.get(name)
            is_excused = name in self.unanswered and self.unanswered[name] == (actual.value if actual else None)
            if actual != expected and not is_excused:
                found.append(f"acknowledged {last.get(name)}, but listed {actual}")
        return found


class Informer:
    """Follows one API server as client-go's reflector does: it lists, watches from there, resumes, and lists again only after 410."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.view: dict[str, Write] = {}
        self.events: set[Write] = set()
        # For each list, the revisions of which it has replaced the events.
        self.skipped: list[range] = []
        self._revision = 0
        self._is_expired = True
        self._ended = threading.Event()
        threading.Thread(target=self._follow, daemon=True).start()

    def end(self) -> None:
        self._ended.set()

    def missed(self, writes: list[Write]) -> list[Write]:
        """The writes that a watch should have brought, and has not."""
        return [write for write in writes if write not in self.events and not any(write.revision in span for span in self.skipped)]

    def _follow(self) -> None:
        while not self._ended.wait(0.5):
            with contextlib.suppress(Refused, *NO_ANSWER):
                if self._is_expired:
                    self.view, revision = list_templates(self.node)
                    self.skipped.append(range(self._revision + 1, revision + 1))
                    self._revision = revision
                    self._is_expired = False
                self._watch()

    def _watch(self) -> None:
        with contextlib.closing(self.node.connect(timeout=None)) as connection:
            connection.request("GET", f"{TEMPLATES}?watch=true&allowWatchBookmarks=true&resourceVersion={self._revision}")
            answer = connection.getresponse()
            if answer.status != 200:
                self._is_expired = answer.status == 410
                return
            for line in answer:
                # A killed API server may leave half a line.
                if not line.endswith(b"\n"):
                    return
                event = json.loads(line)
                if event["type"] == "ERROR":
                    self._is_expired = event["object"]["code"] == 410
                    return
                self._revision = int(event["object"]["metadata"]["resourceVersion"])
                if event["type"] != "BOOKMARK":
                    self._apply(Write.of(event["object"], is_deletion=event["type"] == "DELETED"))

    def _apply(self, write: Write) -> None:
        self.events.add(write)
        if write.value is None:
            self.view.pop(write.name, None)
        else:
            self.view[write.name] = write
