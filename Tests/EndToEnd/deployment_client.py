"""Makes and follows deployments by REST."""

from dataclasses import dataclass, field
from typing import Any

from platform_harness import Client
from waiting import Complaint, wait_until


@dataclass
class Followed:
    """A deployment as a client has seen it so far."""

    client: Client
    record: dict[str, Any]
    #: The lines of its log, by their numbers.
    lines: dict[int, dict[str, Any]] = field(default_factory=dict)

    @property
    def path(self) -> str:
        return f"/v2/deployments/{self.record['assembly']}/{self.record['number']}"

    @property
    def texts(self) -> list[str]:
        return [line["text"] for line in self.lines.values()]

    @property
    def steps(self) -> list[str]:
        return [f"{step['kind']} {step['state']}" for step in self.record["steps"]]

    def read(self) -> bool:
        """Fetches the news, and returns whether that was all."""
        progress = self.client.ok("GET", self.path, params={"line": max(self.lines, default=-1) + 1})
        self.record = progress["deployment"]
        self.lines |= dict(enumerate(progress["lines"], progress["offset"]))
        return progress["isComplete"]

    def wait_step(self, kind: str) -> None:
        wait_until(lambda: (not self.read() and f"{kind} running" in self.steps) or Complaint(self.record), f"the step {kind}")

    def wait_line(self, text: str) -> None:
        wait_until(lambda: (not self.read() and text in self.texts) or Complaint(self.texts[-5:]), f"the line {text}")

    def end(self, state: str) -> dict[str, Any]:
        """Waits for the end, which must be in this state."""
        wait_until(lambda: self.read() or Complaint(self.record), f"the end of {self.path}")
        assert self.record["state"] == state, (self.record, self.texts[-20:])
        return self.record

    def cancel(self) -> dict[str, Any]:
        self.client.ok("POST", f"{self.path}/cancel")
        return self.end("cancelled")


def deploy(client: Client, **body: Any) -> Followed:
    return Followed(client, client.ok("POST", "/v2/deployments", json=body))
