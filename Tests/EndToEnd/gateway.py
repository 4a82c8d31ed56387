"""Plain HTTP requests to a member's JSON gateway, and their answers without what differs from run to run."""

import base64
import http.client
import json


def b64(text):
    return base64.b64encode(text.encode()).decode()


# Ids, terms, places in the log and sizes are each server's own.
_OWN = {
    "cluster_id", "member_id", "raft_term", "raftTerm", "raftIndex", "raftAppliedIndex", "dbSize", "dbSizeInUse",
    "leader", "version",
}  # fmt: skip
# gulpd has these fields of etcd 3.6, and the etcd that it is compared with does not.
_SINCE_3_6 = {"dbSizeQuota", "storageVersion", "downgradeInfo", "hash_revision"}


def own_values_named(value):
    """`value` with what is each server's own replaced by its name."""
    if isinstance(value, dict):
        return {
            key: f"<{key}>" if key in _OWN and not isinstance(item, dict)
            # etcd lists alarms in the order of a hash table.
            else sorted(own_values_named(item), key=str) if key in ("alarms", "errors")
            else own_values_named(item)
            for key, item in value.items() if key not in _SINCE_3_6
        }  # fmt: skip
    return [own_values_named(item) for item in value] if isinstance(value, list) else value


class Gateway:
    """One server's gateway."""

    def __init__(self, member, timeout=30):
        self.member = member
        self.timeout = timeout

    def _send(self, path, body, method="POST", headers=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.member.client_port, timeout=self.timeout)
        if not isinstance(body, (bytes, str)):
            body = json.dumps(body)
        connection.request(method, path, body=body, headers=headers or {})
        return connection

    def call(self, path, body, method="POST", headers=None):
        """(status, content type, body: parsed if it is JSON)."""
        connection = self._send(path, body, method, headers)
        answer = connection.getresponse()
        text = answer.read().decode()
        connection.close()
        kind = answer.getheader("Content-Type")
        return answer.status, kind, json.loads(text) if kind == "application/json" and text else text

    def stream(self, path, *bodies):
        """An open stream; use it in a `with`, which closes the connection."""
        return Stream(self._send(path, "".join(json.dumps(body) for body in bodies)))


def same(pair, path, body, **options):
    """Sends the request to two servers and asserts that the answers agree; returns the first's."""
    ours, theirs = (gateway.call(path, body, **options) for gateway in pair)
    named = [(status, kind, own_values_named(answer)) for status, kind, answer in (ours, theirs)]
    assert named[0] == named[1], f"{path} {body}"
    return ours


class Stream:
    def __init__(self, connection):
        self.connection = connection
        self.answer = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.answer is not None:
            self.answer.close()
        self.connection.close()

    def lines(self, count):
        """The next `count` lines, parsed."""
        if self.answer is None:
            self.answer = self.connection.getresponse()
            assert self.answer.getheader("Transfer-Encoding") == "chunked"
        return [json.loads(self.answer.readline()) for _ in range(count)]

    def rest(self):
        """All that is left, when the server ends the stream."""
        if self.answer is None:
            self.answer = self.connection.getresponse()
        return [json.loads(line) for line in self.answer.read().splitlines()]
