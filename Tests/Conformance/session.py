"""A case's client: makes the calls, and keeps every answer for the comparison."""

import queue
import threading

import grpc
from comparer import Failure
from differences import add_hash_revision
from messages import METHODS, pb

# The deadline of a call, long enough for a very slow machine.
DEADLINE = 30
# The watches and the key by which a stream is known to have brought all that was under way.
MARKER_WATCH = 1 << 40
MARKER_KEY = b"\xff\xff marker"


def as_bytes(text):
    return text.encode() if isinstance(text, str) else text


def compare(key, target, result, value=None, end=b""):
    """A condition of a transaction, such as `compare("a", "VERSION", "EQUAL", 1)`; None leaves the value unset."""
    condition = pb.Compare(key=as_bytes(key), range_end=as_bytes(end), target=target, result=result)
    if value is not None:
        field = {"CREATE": "create_revision", "MOD": "mod_revision"}.get(target) or target.lower()
        setattr(condition, field, as_bytes(value))
    return condition


def op_put(key, value="", **options):
    return pb.RequestOp(request_put=pb.PutRequest(key=as_bytes(key), value=as_bytes(value), **options))


def op_range(key, end="", **options):
    request = pb.RangeRequest(key=as_bytes(key), range_end=as_bytes(end), **options)
    return pb.RequestOp(request_range=request)


def op_delete(key, end="", **options):
    request = pb.DeleteRangeRequest(key=as_bytes(key), range_end=as_bytes(end), **options)
    return pb.RequestOp(request_delete_range=request)


def op_txn(conditions=(), success=(), failure=()):
    return pb.RequestOp(request_txn=pb.TxnRequest(compare=conditions, success=success, failure=failure))


def failure_of(error):
    """How a call failed, from the exception of it."""
    trailers = tuple(sorted((key, value) for key, value in error.trailing_metadata() or ()))
    return Failure(error.code().name, error.details(), trailers)


class Session:
    """One client of one server. `transcript` holds the answers, each under the request's text."""

    def __init__(self, channel, asks_leader=True, asks_etcd=False):
        self.asks_etcd = asks_etcd
        self.channel = channel
        self.asks_leader = asks_leader
        self.transcript = []
        self.given_leases = []
        # Sent with every call: the token of a login.
        self.metadata = ()
        # Of the last answer that had one.
        self.revision = 0
        self._streams = []
        self._stubs = {}

    def note(self, what, value):
        """Keeps something else for the comparison."""
        self.transcript.append((what, value))

    def call(self, method, request=None, **fields):
        """Calls and keeps the answer; returns the message, or None if the call failed."""
        kind = METHODS[method]
        if request is None:
            request = kind.request(**fields)
        text = f"{method} {str(request)[:300]}".replace("\n", " ").strip()
        if method not in self._stubs:
            self._stubs[method] = self.channel.unary_unary(
                kind.path,
                request_serializer=kind.request.SerializeToString,
                response_deserializer=kind.response.FromString,
            )
        try:
            response, call = self._stubs[method].with_call(request, timeout=DEADLINE, metadata=self.metadata)
        except grpc.RpcError as error:
            self.transcript.append((text, failure_of(error)))
            return None
        if self.asks_etcd and method == "HashKV":
            add_hash_revision(request, response)
        self.transcript.append((text, [response, *sorted(map(tuple, call.trailing_metadata() or ()))]))
        self.revision = response.header.revision or self.revision
        return response

    def get(self, key, end="", **options):
        return self.call("Range", key=as_bytes(key), range_end=as_bytes(end), **options)

    def get_all(self, **options):
        return self.get(b"\0", b"\0", **options)

    def raw_put(self, key):
        """A put that is not kept; returns its revision."""
        kind = METHODS["Put"]
        stub = self.channel.unary_unary(
            kind.path, request_serializer=kind.request.SerializeToString, response_deserializer=kind.response.FromString
        )
        return stub(kind.request(key=key), timeout=DEADLINE, metadata=self.metadata).header.revision

    def put(self, key, value="", **options):
        return self.call("Put", key=as_bytes(key), value=as_bytes(value), **options)

    def delete(self, key, end="", **options):
        return self.call("DeleteRange", key=as_bytes(key), range_end=as_bytes(end), **options)

    def txn(self, conditions=(), success=(), failure=()):
        return self.call("Txn", compare=conditions, success=success, failure=failure)

    def compact(self, revision, physical=True):
        """Physical by default: what comes next must not depend on how far the removal has got."""
        return self.call("Compact", revision=revision, physical=physical)

    def hash_kv(self, revision=0):
        return self.call("HashKV", revision=revision)

    def grant(self, ttl=3600, lease=0):
        answer = self.call("LeaseGrant", TTL=ttl, ID=lease)
        if answer is not None and lease == 0:
            self.given_leases.append(answer.ID)
        return answer

    def revoke(self, lease):
        return self.call("LeaseRevoke", ID=lease)

    def time_to_live(self, lease, keys=False):
        return self.call("LeaseTimeToLive", ID=lease, keys=keys)

    def keep_alive(self, *leases):
        """One stream with a request for each lease, ended by the client; keeps the answers and how it ended."""
        kind = METHODS["LeaseKeepAlive"]
        call = self.channel.stream_stream(
            kind.path, request_serializer=kind.request.SerializeToString, response_deserializer=kind.response.FromString
        )(iter([kind.request(ID=lease) for lease in leases]), timeout=DEADLINE, metadata=self.metadata)
        answers = []
        try:
            answers += call
            answers.append(call.code().name)
        except grpc.RpcError as error:
            answers.append(failure_of(error))
        self.transcript.append((f"LeaseKeepAlive {leases}", answers))
        return answers

    def watch_stream(self, marked=True):
        """A stream that is not `marked` writes no marker, which its user may lack the right to, and awaits no events."""
        stream = WatchStream(self, marked)
        self._streams.append(stream)
        return stream

    def close(self):
        """Ends the streams and keeps what they brought."""
        for stream in self._streams:
            self.transcript.append(("Watch", stream.close()))
        self._streams = []

    def drop(self):
        """Ends the streams of a case that failed."""
        for stream in self._streams:
            stream.call.cancel()


class WatchStream:
    """One call of Watch with any number of watches. Responses are kept for each watch, because the order between watches is free."""

    def __init__(self, session, marked=True):
        self.session = session
        self.responses = []
        self.status = None
        self._marker = None
        if marked:
            self.mark()
        self._markers = 0
        self._requests = queue.SimpleQueue()
        self._changed = threading.Condition()
        kind = METHODS["Watch"]
        self.call = session.channel.stream_stream(
            kind.path, request_serializer=kind.request.SerializeToString, response_deserializer=kind.response.FromString
        )(iter(self._requests.get, None), metadata=session.metadata)
        self._half_closed = False
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        try:
            for response in self.call:
                with self._changed:
                    self.responses.append(response)
                    self._changed.notify_all()
            status = self.call.code().name
        except grpc.RpcError as error:
            status = failure_of(error)
        with self._changed:
            self.status = status
            self._changed.notify_all()

    def mark(self):
        """Makes the event by which the stream is known to be up to date."""
        self._marker = self.session.raw_put(MARKER_KEY)

    def take(self):
        """The responses since this was last called, without those to the stream's own watches."""
        with self._changed:
            taken, self.responses = self.responses, []
        return [response for response in taken if response.watch_id < MARKER_WATCH]

    def wait(self, what, condition):
        """Waits until `condition(responses)` holds; returns its value."""
        with self._changed:
            # The reader wakes this thread, because thousands of answers are awaited one after the other.
            self._changed.wait_for(lambda: condition(self.responses) or self.status is not None, DEADLINE)
            value = condition(self.responses)
            assert value or self.status is None, f"the watch stream ended with {self.status}, awaited: {what}"
            assert value, f"waited {DEADLINE} s in vain for {what}; came: {self.responses}"
            return value

    def send(self, **fields):
        self._requests.put(pb.WatchRequest(**fields))

    def create(self, key, end="", **options):
        """Asks for a watch and waits for the answer; returns the watch's id."""
        return self.create_by(pb.WatchCreateRequest(key=as_bytes(key), range_end=as_bytes(end), **options))

    def create_by(self, request):
        before = sum(response.created for response in self.responses)
        self.send(create_request=request)
        created = self.wait(
            "a watch to be created", lambda responses: [response for response in responses if response.created][before:]
        )
        return created[0].watch_id

    def events(self, count):
        """Waits until the stream has brought so many events in all."""
        self.wait(f"{count} events", lambda responses: sum(len(response.events) for response in responses) >= count)

    def canceled(self, count=1):
        """Waits until so many watches were cancelled."""
        self.wait(f"{count} cancellations", lambda responses: sum(response.canceled for response in responses) >= count)

    def cancel(self, watch):
        before = sum(response.canceled for response in self.responses)
        self.send(cancel_request=dict(watch_id=watch))
        self.canceled(before + 1)

    def progress(self, count=1):
        """Asks for the revision, and waits until that was answered `count` times in all."""
        self.send(progress_request={})
        self.wait("an answer to a progress request", lambda responses: sum(map(_is_progress, responses)) >= count)

    def half_close(self):
        """The client will ask for nothing more."""
        self._half_closed = True
        self._requests.put(None)

    def settle(self):
        """Waits until everything has come that is due by now, also to watches that start in the past."""
        # etcd lets all watches that are behind catch up in one pass, so one that is created now is told something in
        # the same pass or a later one, and one created after that when that pass is over.
        self._pass()
        self._pass()

    def _pass(self):
        self._markers += 1
        watch = MARKER_WATCH + self._markers
        self.create(MARKER_KEY, watch_id=watch, start_revision=self._marker)
        self.wait(
            "a watch from the past to be told its event, or that it was compacted",
            lambda responses: any(response.watch_id == watch and not response.created for response in responses),
        )
        self.cancel(watch)

    def close(self):
        """Waits until all that was under way has come; returns the responses by watch."""
        if self._marker and self.status is None and not self._half_closed:
            self._pass()
        self.call.cancel()
        by_watch = {}
        for response in self.take():
            by_watch.setdefault(f"watch {response.watch_id}", []).append(response)
        return by_watch


def _is_progress(response):
    return not (response.created or response.canceled or response.events)
