"""One seeded run of drawn calls and changes of rights, each compared with `access_model`."""

import json
import random
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace

from access_model import LOGIN, OPERATIONS, ROOT, Need, Record, Rights, Span, Store
from access_ways import Answers, Door, Failure, Way, raw
from certificates import Identity

USERS = ["ann", "bob", "eve"]
ROLES = ["r1", "r2", "r3", "r4"]
NAMESPACE = b"n/"
# Neighbours without a key between them, and the keys on both sides of the namespace's ends.
KEYS = [b"a", b"a\0", b"a/x", b"b", b"b0", b"c", b"n", b"n/a", b"n/b", b"n0", b"\xff"]
BOUNDS = sorted({*KEYS, *(NAMESPACE + key for key in KEYS), b"\0", b"/", b"0", b"l/", b"l/8", b"l0", b"n/", b"n/l/", b"n/l0"})
QUEUE = Span(b"l/", b"l0")
LEASES = [1, 2, 3]
# Each queue has a lease that holds nothing but its candidate.
CANDIDATE_LEASES = {b"": 8, NAMESPACE: 9}
DISCOVERY_TOKEN = "0123456789abcdef" * 2
REGISTRY = f"/_etcd/registry/{DISCOVERY_TOKEN}/".encode()


@dataclass(frozen=True)
class Caller:
    way: Way
    # The user that the store must take the caller for; None for nobody.
    user: str | None

    @property
    def namespace(self) -> bytes:
        return self.way.door.namespace


@dataclass
class Watch:
    caller: Caller
    span: Span
    answers: Answers
    # The place in the model's history up to which the watch has had its events.
    position: int


def records_in(answer: object) -> Iterator[tuple[bytes, bytes]]:
    """Finds every record in an answer."""
    if isinstance(answer, dict) and "mod_revision" in answer:
        yield raw(answer, "key"), raw(answer, "value")
    elif isinstance(answer, dict | list):
        for part in answer.values() if isinstance(answer, dict) else answer:
            yield from records_in(part)


class Run:
    def __init__(self, seed: int, doors: list[Door], certificates: dict[str | None, Identity]) -> None:
        """`doors` begins with a member. The store has only the user root and its servers' own users; logins are off."""
        self.dice = random.Random(seed)
        self.doors = doors
        self.certificates = certificates
        self.rights = Rights(users={"root": {"root"}})
        self.store = Store()
        # Each token that was given out, with its user; None once it is void.
        self.tokens: dict[str, str | None] = {"never-given.1": None}
        self.watches: list[Watch] = []
        self.root = Way(doors[0], "grpc", certificates["root"])
        self.verdicts: Counter[tuple[str, bool]] = Counter()
        self.trace: list[str] = []
        self.compared_at: tuple[str, int] | None = None

    def run(self, steps: int) -> None:
        weights = {
            self.use_keys: 34, self.use_cache: 8, self.use_lease: 12, self.use_queue: 10, self.open_watch: 8, self.use_discovery: 5,
            self.act_as_root: 3, self.change_rights: 12, self.revoke_from_watcher: 2, self.fill: 6, self.switch_logins: 1,
        }  # fmt: skip
        try:
            self.prepare()
            for _ in range(steps):
                step = self.dice.choices(list(weights), list(weights.values()))[0]
                if not self.rights.is_enabled and self.dice.random() < 0.1:
                    step = self.switch_logins
                step()
                self.compare_store()
                self.compare_watches()
        except (AssertionError, Failure, OSError) as error:
            raise AssertionError("\n".join([repr(error), "the last steps:", *self.trace[-8:], str(self.rights)])) from error
        finally:
            self.close_watches(self.watches)

    def prepare(self) -> None:
        for lease in CANDIDATE_LEASES.values():
            self.root.call("LeaseGrant", ID=lease, TTL=3600)
            self.store.leases.add(lease)
        self.root.call("Put", key=REGISTRY + b"_config/size", value=b"3")
        self.store.put(REGISTRY + b"_config/size", b"3")
        for _ in range(40):
            self.change_rights()
        self.switch_logins()

    # Drawing

    def draw_way(self, token: str | None = None) -> Way:
        return Way(self.dice.choice(self.doors), self.dice.choice(["grpc", "grpc", "json", "websocket"]), self.certificates[None], token)

    def draw_caller(self) -> Caller:
        way, luck = self.draw_way(), self.dice.random()
        name = self.dice.choice(sorted(self.rights.users) + sorted(self.rights.users.keys() - {"root"}) * 2)
        if way.protocol == "grpc" and self.dice.random() < 0.4:
            shown = self.dice.choice(sorted(self.rights.users))
            way = replace(way, identity=self.certificates[shown])
            if luck < 0.7:
                return Caller(way, None if way.door.is_proxy else shown)
        if luck < 0.1:
            return Caller(way, None)
        if luck > 0.93 or not self.rights.is_enabled:
            return Caller(replace(way, token=self.dice.choice([token for token, user in self.tokens.items() if not user])), None)
        return Caller(replace(way, token=self.token_of(name)), name)

    def token_of(self, name: str) -> str | None:
        if self.rights.is_enabled and name not in self.tokens.values():
            self.tokens[self.draw_way().call("Authenticate", name=name, password=name)["token"]] = name
        return next((token for token, user in self.tokens.items() if user == name), None)

    def draw_span(self, keys: list[bytes] = KEYS, single: float = 0.5) -> Span:
        first, second = sorted(self.dice.sample(keys, 2))
        if self.dice.random() < single:
            return Span(self.dice.choice(keys))
        return Span(first, b"\0" if self.dice.random() < 0.25 else second)

    def draw_request(self, method: str, writes: list[str], depth: int = 0) -> dict:
        """`writes` gets each write that is drawn. A transaction has at most one, so that its keys never collide."""
        if method == "Txn":
            exists = {"target": "VERSION", "result": "GREATER", "version": 0}
            compares = [self.draw_request("Range", writes) | exists for _ in range(self.dice.randrange(2))]
            request = {"compare": compares, "success": [], "failure": []}
            for _ in range(self.dice.randrange(1, 3)):
                inner = self.dice.choice(["Range"] + ["Txn"] * 2 * (depth < 3) + ["Put", "DeleteRange"] * (not writes))
                request[self.dice.choice(["success", "failure"])].append({OPERATIONS[inner]: self.draw_request(inner, writes, depth + 1)})
            return request
        span = self.draw_span()
        if method == "Range":
            return {"key": span.key, "range_end": span.end}
        writes.append(method)
        request = {"key": span.key, "prev_kv": self.dice.random() < 0.4}
        if method == "DeleteRange":
            return request | {"range_end": span.end}
        # The proxy confirms a large cached answer in another way than a small one.
        value = b"%d" % len(self.store.history) + b"." * self.dice.choice([0, 1100])
        return request | {"value": value, "lease": self.dice.choice([0, *sorted(self.store.leases.intersection(LEASES))])}

    # Judging

    def attempt(self, caller: Caller, method: str, request: dict, needs: list[Need]) -> dict | None:
        """Makes a call, and returns its answer if the model allows it."""
        answers = caller.way.open(method, request)
        try:
            return self.judge(caller, method, request, needs, answers)
        finally:
            answers.close()

    def judge(self, caller: Caller, method: str, request: dict, needs: list[Need], answers: Answers) -> dict | None:
        is_allowed = self.rights.allows(caller.user, needs)
        way = caller.way
        shown = next(name for name, identity in self.certificates.items() if identity == way.identity)
        told = f"{way.door.name} {way.protocol} token={way.token} certificate={shown} user={caller.user}"
        self.trace.append(f"{told}: {method} {request}".replace("." * 1100, "…"))
        for kind in (method, f"{way.door.name} {way.protocol}"):
            self.verdicts[kind, is_allowed] += 1
        try:
            answer = answers.next()
            if answer.get("canceled"):
                raise Failure(answer.get("cancel_reason"))
        except Failure as failure:
            assert failure.is_refusal and not is_allowed, f"{failure}, but the model {'allows' if is_allowed else 'refuses'} the call"
            return None
        assert is_allowed, f"the call succeeded without its rights: {needs}"
        return answer

    def assert_shows(self, caller: Caller, answer: object, records: list[tuple[bytes, bytes]]) -> None:
        assert [(caller.namespace + key, value) for key, value in records_in(answer)] == records

    def settle(self) -> None:
        """Lets all members apply the last change, before a call that a member may judge by its own state."""
        for door in self.doors:
            if not door.is_proxy:
                replace(self.root, door=door).call("Range", key=b"\0")

    def compare_store(self) -> None:
        # Most steps write nothing, neither in the model nor in the store.
        moment = (self.root.call("Range", key=b"\0", count_only=True)["header"]["revision"], len(self.store.history))
        if moment == self.compared_at:
            return
        self.compared_at = moment
        found = self.root.call("Range", key=b"\0", range_end=b"\0").get("kvs", [])
        assert {raw(kv, "key"): Record(raw(kv, "value"), int(kv.get("lease", 0))) for kv in found} == self.store.records

    def compare_watches(self) -> None:
        for watch in list(self.watches):
            if not self.rights.allows(watch.caller.user, [("READ", watch.span)]):
                self.trace.append(f"must end: {watch}")
                try:
                    last = watch.answers.next()
                    assert "events" not in last and last.get("canceled") and Failure(last["cancel_reason"]).is_refusal, last
                except Failure as failure:
                    assert failure.is_refusal, failure
                self.verdicts["running watch", False] += 1
                self.close_watches([watch])
                continue
            owed = [event for event in self.store.history[watch.position :] if watch.span.holds(event[0])]
            watch.position, got = len(self.store.history), []
            while len(got) < len(owed):
                answer = watch.answers.next()
                assert "events" in answer, f"{watch} got {answer}"
                for event in answer["events"]:
                    value = None if event.get("type") == "DELETE" else raw(event["kv"], "value")
                    got.append((watch.caller.namespace + raw(event["kv"], "key"), value))
            assert got == owed, watch
            self.verdicts["running watch", True] += len(got)

    def close_watches(self, watches: list[Watch]) -> None:
        for watch in list(watches):
            watch.answers.close()
            self.watches.remove(watch)

    # Steps

    def use_keys(self) -> None:
        method = self.dice.choice(["Range", "Range", "RangeStream", "Put", "DeleteRange", "Txn", "Txn"])
        kind = method.removesuffix("Stream")
        request, caller = self.draw_request(kind, []), self.draw_caller()
        if method == "Range" and self.dice.random() < 0.3:
            request["serializable"] = True
            self.settle()
        if method == "RangeStream":
            caller = replace(caller, way=replace(caller.way, protocol="grpc"))
        answer = self.attempt(caller, method, request, list(self.store.needs(kind, request, caller.namespace)))
        if answer is not None:
            self.assert_shows(caller, answer, self.store.perform(kind, request, caller.namespace))

    def use_cache(self) -> None:
        """Reads through a proxy what root has just read there. The answer is large, so the proxy keeps it."""
        while not (caller := self.draw_caller()).way.door.is_proxy:
            pass
        span, root = self.draw_span(), Way(caller.way.door, "grpc", self.certificates[None], self.token_of("root"))
        root.call("Put", key=span.key, value=bytes(1100))
        self.store.put(caller.namespace + span.key, bytes(1100))
        request = {"key": span.key, "range_end": span.end, "serializable": self.dice.random() < 0.2}
        if request["serializable"]:
            self.settle()
        root.call("Range", **request)
        if answer := self.attempt(caller, "Range", request, [("READ", span.inside(caller.namespace))]):
            self.assert_shows(caller, answer, self.store.read(span.inside(caller.namespace)))

    def fill(self) -> None:
        for namespace in (b"", NAMESPACE):
            request = self.draw_request("Put", [])
            self.root.call("Put", **request | {"key": namespace + request["key"]})
            self.store.perform("Put", request, namespace)

    def use_lease(self) -> None:
        caller, lease = self.draw_caller(), self.dice.choice(LEASES)
        keys = self.store.keys_of(lease)
        if lease not in self.store.leases:
            if self.attempt(caller, "LeaseGrant", {"ID": lease, "TTL": 3600}, [LOGIN]):
                self.store.leases.add(lease)
            return
        self.settle()
        method = self.dice.choice(["LeaseRevoke", "LeaseKeepAlive", "LeaseKeepAlive", "LeaseTimeToLive", "LeaseLeases"])
        if method == "LeaseLeases":
            needs = [("READ", Span(key)) for key, record in self.store.records.items() if record.lease]
            answer = self.attempt(caller, method, {}, needs)
            assert not answer or {int(entry["ID"]) for entry in answer["leases"]} == self.store.leases
        elif method == "LeaseTimeToLive":
            shows = self.dice.random() < 0.7
            answer = self.attempt(caller, method, {"ID": lease, "keys": shows}, [("READ", Span(key)) for key in keys if shows])
            named = sorted(caller.namespace + raw({"key": key}, "key") for key in (answer or {}).get("keys", []))
            assert not answer or named == [key for key in keys if shows and key.startswith(caller.namespace)]
        elif self.attempt(caller, method, {"ID": lease}, [("WRITE", Span(key)) for key in keys]) and method == "LeaseRevoke":
            self.store.leases.remove(lease)
            for key in keys:
                self.store.delete(Span(key))

    def use_queue(self) -> None:
        """Enters the queue `l` only while it is empty, so that no call waits."""
        caller = self.draw_caller()
        namespace, own_lease = caller.namespace, CANDIDATE_LEASES[caller.namespace]
        queue, value = QUEUE.inside(namespace), b"%d" % len(self.store.history)
        held = self.store.read(queue)
        if not held:
            method = self.dice.choice(["Lock", "Campaign"])
            lease = self.dice.choice([own_lease, *sorted(self.store.leases.intersection(LEASES))]) if method == "Lock" else own_lease
            key, request = queue.key + b"%x" % lease, {"name": b"l", "lease": lease} | ({"value": value} if method == "Campaign" else {})
            needs = [("READ", queue), *(("WRITE", Span(each)) for each in [key, *self.store.keys_of(lease)])]
            if self.attempt(caller, method, request, needs):
                self.store.put(key, request.get("value", b""), lease)
            return
        key = held[0][0]
        is_candidate = self.store.records[key].lease == own_lease
        method = self.dice.choice(["Unlock", "Leader", "Observe"] + ["Proclaim", "Resign"] * 2 * is_candidate)
        if method in ("Leader", "Observe"):
            if answer := self.attempt(caller, method, {"name": b"l"}, [("READ", queue)]):
                self.assert_shows(caller, answer, held)
            return
        created = self.root.call("Range", key=key)["kvs"][0]["create_revision"]
        leader = {"name": b"l", "key": key.removeprefix(namespace), "rev": created, "lease": own_lease}
        request = {"Unlock": {"key": leader["key"]}, "Resign": {"leader": leader}, "Proclaim": {"leader": leader, "value": value}}[method]
        if self.attempt(caller, method, request, [("WRITE", Span(key))] + [("READ", Span(key))] * (method != "Unlock")):
            self.store.put(key, value, own_lease) if method == "Proclaim" else self.store.delete(Span(key))

    def open_watch(self) -> None:
        for _ in range(self.dice.choice([1, 20])):
            # Half of the watches are such that a change of rights can end them.
            caller, span = self.draw_caller(), self.draw_span()
            if caller.user != "root" and self.rights.allows(caller.user, [("READ", span.inside(caller.namespace))]):
                break
        if self.watches and self.dice.random() < 0.3:
            # A proxy merges watches of one range, so another caller asks for a range that is watched there already.
            twin = self.dice.choice(self.watches)
            door = twin.caller.way.door
            if door.is_proxy and caller.way.door.is_proxy and not door.namespace:
                caller, span = replace(caller, way=replace(caller.way, door=door)), twin.span
        if not self.rights.is_enabled:
            caller = Caller(replace(caller.way, identity=self.certificates[None], token=None), None)
        self.settle()
        request = {"create_request": {"key": span.key, "range_end": span.end}}
        answers, span = caller.way.open("Watch", request), span.inside(caller.namespace)
        self.watches.append(Watch(caller, span, answers, len(self.store.history)))
        if not self.judge(caller, "Watch", request, [("READ", span)], answers):
            self.close_watches(self.watches[-1:])
        self.close_watches(self.watches[:-10])

    def act_as_root(self) -> None:
        caller = self.draw_caller()
        method, request = self.dice.choice([("Snapshot", {}), ("UserList", {}), ("UserGrantRole", {"user": "root", "role": "root"})])
        self.settle()
        self.attempt(caller, method, request, [ROOT])

    def use_discovery(self) -> None:
        caller = self.draw_caller()
        if caller.namespace or caller.way.identity != self.certificates[None]:
            return
        way, member = caller.way, self.dice.choice("abc")
        key, action = REGISTRY + f"members/{member}".encode(), self.dice.choice(["register", "register", "stray"] + ["new"] * way.door.makes_tokens)
        self.trace.append(f"{way.door.name} token={way.token} user={caller.user}: discovery {action} {member}")
        if action == "new":
            is_allowed = self.rights.allows(caller.user, [("WRITE", Span(REGISTRY))])
            status, text = way.page("GET", "/new?size=3")
            assert status in ((200,) if is_allowed else (401, 403)), text
            self.verdicts["new token", is_allowed] += 1
            if is_allowed:
                self.store.put(f"/_etcd/registry/{text[-32:]}/_config/size".encode(), b"3")
        elif action == "stray":
            for verb in ("GET", "PUT", "DELETE"):
                path = self.dice.choice(["../../../a", "%2e%2e/%2e%2e/%2e%2e/a", "/a%00", "members/../../../../b"])
                assert way.page(verb, f"/{DISCOVERY_TOKEN}/{path}", "value=x%3Dhttp://127.0.0.1:1")[0] in (400, 404, 405)
            assert way.page("PUT", f"/{'f' * 32}/a", "value=x%3Dhttp://127.0.0.1:1")[0] == 404
        elif REGISTRY + b"_config/size" not in self.store.records:
            assert way.page("GET", f"/{DISCOVERY_TOKEN}")[0] == 404
        elif key in self.store.records:
            status, text = way.page("GET", f"/{DISCOVERY_TOKEN}/{member}")
            assert (status, json.loads(text)["node"]["value"].encode()) == (200, self.store.records[key].value)
            assert way.page("DELETE", f"/{DISCOVERY_TOKEN}/{member}")[0] == 200
            self.store.delete(Span(key))
        else:
            value = f"{member}=http://127.0.0.1:{ord(member)}"
            status, text = way.page("PUT", f"/{DISCOVERY_TOKEN}/{member}", f"value={value}")
            assert status == 201, text
            self.store.put(key, value.encode())
            self.verdicts["registration", True] += 1

    def administer(self, method: str, **request: object) -> None:
        caller = Caller(self.draw_way(self.token_of("root")), "root")
        self.attempt(caller, method, request, [ROOT])

    def change_rights(self) -> None:
        users, roles = self.rights.users, self.rights.roles
        user, role, luck = self.dice.choice(USERS), self.dice.choice(ROLES), self.dice.random()
        if user not in users:
            self.administer("UserAdd", name=user, password=user)
            users[user] = set()
        elif role not in roles:
            self.administer("RoleAdd", name=role)
            roles[role] = {}
        elif luck < 0.03:
            self.administer("UserDelete", name=user)
            del users[user]
            self.void_tokens(user)
        elif luck < 0.06:
            # etcd's rules leave open whether a watch outlives its user's password.
            self.close_watches([watch for watch in self.watches if watch.caller.user == user])
            self.administer("UserChangePassword", name=user, password=user)
            self.void_tokens(user)
        elif luck < 0.09:
            self.administer("RoleDelete", role=role)
            del roles[role]
            for held in users.values():
                held.discard(role)
        elif luck < 0.5 and role not in users[user]:
            self.administer("UserGrantRole", user=user, role=role)
            users[user].add(role)
        elif luck < 0.3:
            self.administer("UserRevokeRole", name=user, role=role)
            users[user].remove(role)
        elif len(roles[role]) > self.dice.randrange(1, 5):
            span = self.dice.choice(sorted(roles[role]))
            self.administer("RoleRevokePermission", role=role, key=span.key, range_end=span.end)
            del roles[role][span]
        else:
            span, kind = self.draw_span(BOUNDS, single=0.15), self.dice.choice(["READ", "WRITE", "READWRITE", "READWRITE"])
            self.administer("RoleGrantPermission", name=role, perm={"permType": kind, "key": span.key, "range_end": span.end})
            roles[role][span] = kind
        self.tempt_watches()

    def revoke_from_watcher(self) -> None:
        """Takes a role from the user of a running watch. The user's other roles may still cover the range."""
        watching = sorted({watch.caller.user for watch in self.watches}.intersection(USERS))
        if held := [(user, role) for user in watching for role in sorted(self.rights.users[user])]:
            user, role = self.dice.choice(held)
            self.administer("UserRevokeRole", name=user, role=role)
            self.rights.users[user].remove(role)
            self.tempt_watches()

    def switch_logins(self) -> None:
        if self.rights.is_enabled:
            # A watch that outlives its token has no user when logins are on again.
            self.close_watches(self.watches)
        self.administer("AuthDisable" if self.rights.is_enabled else "AuthEnable")
        self.rights.is_enabled = not self.rights.is_enabled
        self.tokens = dict.fromkeys(self.tokens)
        self.tempt_watches()

    def void_tokens(self, user: str) -> None:
        self.tokens = {token: None if owner == user else owner for token, owner in self.tokens.items()}

    def tempt_watches(self) -> None:
        """Writes at once into the range of each watch that has just lost its right."""
        for watch in self.watches:
            if not self.rights.allows(watch.caller.user, [("READ", watch.span)]):
                self.root.call("Put", key=watch.span.key, value=b"too late")
                self.store.put(watch.span.key, b"too late")
