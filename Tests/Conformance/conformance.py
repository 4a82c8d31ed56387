"""The conformance suite: gulpd answers as etcd does.

Every case is a short script of calls with a sentence for its name. It runs over real gRPC against gulpd and against
etcd 3.5.16 at once, and every answer must be equal: whole messages with their unknown fields, errors by code and text,
trailers, and what watch and keep-alive streams bring, in order. Each case runs twice: against one member, and through a
follower of three with mutual TLS and logins on. `test_proxied.py` runs them through a proxy, too. `test_logins.py` runs the
cases of users, roles and rights, which need servers of their own.

    .venv/bin/python -m pytest Tests/Conformance                       # all of it, with a short run of the fuzzer
    .venv/bin/python -m pytest Tests/Conformance -k "lease and member"
    .venv/bin/python Tests/Conformance/fuzz.py --operations 100000     # random operations, see there

| file | holds |
| --- | --- |
| `cases_*.py` | the cases, by subject; most come from tables of options |
| `differences.py` | where later releases of etcd answer otherwise than 3.5.16, each with its change |
| `comparer.py` | what counts as equal; `test_comparer.py` changes every field of real answers to see it notice |
| `session.py` | a case's client: makes the calls and keeps the answers |
| `servers.py` | both servers, and how their states are brought level between cases |
| `fuzz.py` | random operations from a seed, and a short sequence of requests for what it finds |
| `messages.py` | the messages and methods, from `Sources/Networking/EtcdAPI/Protos` |

Not compared are only: cluster and member ids, Raft terms, tokens, the ids that a server gives to leases by itself, and how
many seconds a lease has left, as far as each looks like what it stands for.
"""

from collections.abc import Callable
from dataclasses import dataclass

from differences import Later


@dataclass(frozen=True)
class Case:
    """A named series of calls. The name says what it checks."""

    name: str
    run: Callable
    # Writes that many cases look at and none changes; done once for all that follow one another.
    scene: Callable | None = None
    # How a later release answers, if not as 3.5.16.
    later: Later | None = None


class Cases(list):
    """The cases of one subject."""

    def add(self, name, run, scene=None, later=None):
        assert all(name != case.name for case in self), f"two cases are named {name!r}"
        self.append(Case(name, run, scene, later))

    def case(self, name, scene=None, later=None):
        """Makes a case of the function below it."""

        def add(run):
            self.add(name, run, scene, later)
            return run

        return add
