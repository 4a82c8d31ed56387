"""Sends the same random v2 requests to two servers, and compares the answers.

The servers count their indexes differently. So each index is replaced by the number of the write that it belongs to,
which compares how they are used: in `createdIndex`, `modifiedIndex`, `prevIndex` and `waitIndex`. The names of POST are numbered too.
"""

import json
import random
import re
import urllib.parse
from dataclasses import dataclass, field

from v2_client import V2, Answer

NAMES = ["a", "a", "a", "b", "b", "a-", "_h", "ü ?"]
VALUES = ["", "1", "1", "2", 'a&b=c;"\\\n\x01<é']
BAD = ["ttl=-1", "ttl=1.5", "ttl=%2B1", "dir=yes", "dir=", "prevExist=2", "prevValue=", "prevIndex=x", "waitIndex=", "recursive=no", "sorted=2",
       "quorum=x", "stream=x", "wait=x", "refresh=x", "noValueOnSuccess=x", "refresh=true&value=1&ttl=900", "a;b"]  # fmt: skip


@dataclass
class Side:
    """One server, with the index of each write so far."""

    v2: V2
    indexes: list[int] = field(default_factory=list)
    #: The names that POSTs have made.
    names: list[str] = field(default_factory=list)

    def send(self, method: str, key: str, parameters: dict, extra: str = "") -> Answer:
        fields = {name: self.indexes[value] if name.endswith("Index") else value for name, value in parameters.items()}
        form, path = urllib.parse.urlencode(fields), "/v2/keys" + urllib.parse.quote(key)
        if method in ("PUT", "POST"):
            answer = self.v2.send(method, f"{path}?{extra}", form)
        else:
            answer = self.v2.send(method, f"{path}?{extra}&{form}")
        if method in ("PUT", "POST", "DELETE") and answer.status < 300:
            self.indexes.append(answer.index)
        if method == "POST" and answer.status == 201:
            self.names.append(answer.node["key"][-20:])
        return answer

    def shown(self, answer: Answer) -> tuple[int, object]:
        """The answer without what differs by design."""
        if answer.status in (301, 405):
            return answer.status, re.sub(r"Index=\d+", "", answer.headers["Location"] or answer.headers["Allow"])

        def number(index: object) -> str:
            return f"write {self.indexes.index(int(index))}"

        def text(value: str) -> str:
            value = re.sub(r"\d{20}", lambda found: f"post {self.names.index(found[0])}", value)
            return re.sub(r"\[(\d+) != (\d+)\]$", "[index != index]", value) if value.endswith("]") else value

        def pairs(items: list[tuple[str, object]]) -> list:
            change = {"modifiedIndex": number, "createdIndex": number, "index": bool, "expiration": bool, "key": text, "cause": text,
                      "ttl": lambda seconds: round(seconds, -4)}  # fmt: skip
            return [(name, change.get(name, lambda same: same)(value)) for name, value in items]

        return answer.status, answer.text and json.loads(answer.text, object_pairs_hook=pairs)


def random_request(dice: random.Random, top: str, writes: int) -> tuple[str, str, dict, str]:
    method = dice.choices(["PUT", "GET", "DELETE", "POST", "HEAD", "PATCH"], [45, 20, 25, 6, 3, 1])[0]
    key = top + "".join(f"/{dice.choice(NAMES)}" for _ in range(dice.choice([0, 1, 1, 1, 2, 2, 3]))) + dice.choices(["", "/", "//x/.."], [90, 9, 1])[0]
    if method in ("PUT", "DELETE") and dice.random() < 0.03:
        key = "/"
    options = {
        "value": (0.7, dice.choice(VALUES)), "ttl": (0.3, dice.choice([10_000, 20_000, ""])), "dir": (0.25, dice.choice(["true", "1", "F"])),
        "prevExist": (0.3, dice.choice(["true", "true", "false"])), "prevValue": (0.2, dice.choice(VALUES[1:])), "refresh": (0.1, "true"),
        "prevIndex": (0.1, max(0, writes - dice.randint(1, 3))), "recursive": (0.3, "true"), "noValueOnSuccess": (0.05, "true"),
    }  # fmt: skip
    parameters = {name: value for name, (chance, value) in options.items() if dice.random() < chance} | {"sorted": "true"}
    if method == "POST":
        parameters.pop("noValueOnSuccess", None)
    if key.rstrip("/") == top:
        # A file at the top would refuse nearly every later request.
        parameters["dir"] = "true"
    if "refresh" in parameters and dice.random() < 0.9:
        parameters |= {"value": "", "ttl": 30_000}
    return method, key, parameters, dice.choice(BAD) if dice.random() < 0.05 else ""


def compare(ours: V2, etcd: V2, seed: int, steps: int) -> set[str | int]:
    """Fails at the first difference. Returns the actions and error codes that were seen."""
    dice, sides, top = random.Random(seed), (Side(ours), Side(etcd)), f"/seed{seed}"
    seen: set[str | int] = set()
    #: The writes that watchers see, each with its key.
    events: list[tuple[int, str]] = []

    def check(method: str, key: str, parameters: dict, extra: str = "") -> Answer:
        answers = [side.send(method, key, parameters, extra) for side in sides]
        actual, expected = (side.shown(answer) for side, answer in zip(sides, answers, strict=True))
        assert actual == expected, f"seed {seed}: {method} {key} {parameters} {extra}\nhere: {answers[0].text}etcd: {answers[1].text}"
        return answers[0]

    check("PUT", f"{top}/first", {})
    for _ in range(steps):
        method, key, parameters, extra = random_request(dice, top, len(sides[0].indexes))
        if events and dice.random() < 0.4:
            # Conditions would rarely hold without a return to the last changes.
            key = dice.choice(events[-3:])[1]
            if dice.random() < 0.5:
                parameters |= dice.choice([{"prevValue": "1"}, {"prevIndex": events[-1][0]}])
        # etcd 3.5.16 fails to update a directory, with error 300.
        if method == "PUT" and parameters.get("prevExist") == "true" and not parameters.get("value") and '"dir":true' in etcd.get(key).text[:200]:
            continue
        answer = check(method, key, parameters, extra)
        if answer.text.startswith("{"):
            seen.add(answer.error or answer.json["action"])
        if method in ("PUT", "DELETE") and answer.status < 300 and "refresh" not in parameters:
            events.append((len(sides[0].indexes) - 1, key.rstrip("/")))
        if events and dice.random() < 0.1:
            write, changed = dice.choice(events[-20:])
            # etcd's history leaves out the removal of a directory around the key, so only the top is watched from earlier on.
            check("GET", changed, {"wait": "true", "waitIndex": write})
            check("GET", "/", {"wait": "true", "recursive": "true", "waitIndex": max(0, write - dice.randrange(3))})
            seen.add("wait")
    check("GET", top, {"recursive": "true", "sorted": "true"})
    return seen
