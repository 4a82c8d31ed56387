"""Where later releases of etcd answer otherwise than 3.5.16, with which gulpd is compared.

gulpd follows the later ones. A case of such an answer names its entry here. The answer of etcd 3.5.16 is then changed as that release
changed it, and must equal gulpd's. It must also have differed before, so no entry outlives its reason. docs/store/compatibility.md lists
every entry, which test_conformance.py checks.
"""

from collections.abc import Callable
from dataclasses import dataclass

from comparer import Failure


@dataclass(frozen=True)
class Later:
    """A change: a release that has it, the words by which the manual lists it, what it is, and what it makes of a transcript."""

    release: str
    change: str
    what: str
    # Changes the transcript of 3.5.16, a list of (call, plain answer), in place.
    apply: Callable


def _answers(transcript, method):
    """The places and answers of a method's calls."""
    return [(place, answer) for place, (call, answer) in enumerate(transcript) if call.startswith(method)]


def _no_progress(transcript):
    _, streams = _answers(transcript, "Watch")[-1]
    del streams["watch -1"]


PROGRESS_BEFORE_START = Later(
    "3.5.22", "etcd-io/etcd#20290", "a watch is told of no revision before the one that it starts from", _no_progress
)


def _refused_start(transcript):
    _, streams = _answers(transcript, "Watch")[-1]
    header = streams["watch 0"][0]["header"]
    # The ids that the refused ones had are given to the next.
    streams["watch 0"] = streams.pop("watch 2")
    del streams["watch 1"]
    refusal = {
        "header": header,
        "watch_id": -1,
        "created": True,
        "canceled": True,
        "cancel_reason": "etcdserver: mvcc: required revision has been compacted",
    }
    streams["watch -1"] = [refusal, refusal]
    for response in streams["watch 0"]:
        response.pop("watch_id", None)


NEGATIVE_START = Later(
    "3.5.24", "etcd-io/etcd#20709", "a watch from a negative revision is refused when it is created", _refused_start
)


DENIED = Failure("PERMISSION_DENIED", "etcdserver: permission denied")
NO_USER = Failure("INVALID_ARGUMENT", "etcdserver: user name is empty")


def _last_call_fails(failure: Failure) -> Callable:
    def apply(transcript: list) -> None:
        call, _ = transcript[-1]
        # A stream's answers are a list that ends with how it ended.
        transcript[-1] = (call, [failure] if call.startswith("LeaseKeepAlive") else failure)

    return apply


NEEDS_A_LOGIN = Later("3.5.33", "CVE-2026-33413", "calls that anybody could make need a login", _last_call_fails(NO_USER))
NEEDS_RIGHTS = Later("3.5.33", "CVE-2026-33413", "calls that anybody could make need rights", _last_call_fails(DENIED))
NESTED_CHECKED = Later("3.5.33", "CVE-2026-33343", "nested transactions are checked", _last_call_fails(DENIED))
PUT_CHECKED = Later(
    "3.5.33", "CVE-2026-44283", "a put in a transaction is checked for `prev_kv` and its lease", _last_call_fails(DENIED)
)


def _watch_refused(transcript: list) -> None:
    _, streams = _answers(transcript, "Watch")[-1]
    [created] = streams.pop("watch 0")
    reason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
    streams["watch -1"] = [{**created, "watch_id": -1, "canceled": True, "cancel_reason": reason}]


OPEN_WATCH_CHECKED = Later(
    "3.5.33", "GHSA-xg4h-6gfc-h4m8", "a watch from a key on needs the right to all these keys", _watch_refused
)


def _root_shown(transcript: list) -> None:
    for call, answer in transcript:
        if call == 'RoleGet role: "root"' and not isinstance(answer, Failure):
            answer[0]["perm"] = [{"permType": 2, "range_end": b"\0"}]


ROOT_SHOWN = Later("3.6", "`RoleGet`", "the role root is shown with the right to all keys", _root_shown)


def _refusals_coded(transcript: list) -> None:
    coded = {Failure("UNKNOWN", "auth: permission denied"): DENIED, Failure("UNKNOWN", "auth: user name is empty"): NO_USER}
    transcript[:] = [(call, coded.get(answer, answer) if isinstance(answer, Failure) else answer) for call, answer in transcript]


REFUSALS_CODED = Later("3.6", "`Defragment`", "maintenance calls are refused with the usual codes", _refusals_coded)


def add_hash_revision(request: object, response: object) -> None:
    """Gives an answer of 3.5.16 to HashKV the field that 3.6 added: the revision that was hashed, or 0 if none was."""
    response.hash_revision = max(0, request.revision or response.header.revision)
