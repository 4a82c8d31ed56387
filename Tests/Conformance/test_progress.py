"""Watches that ask for it hear of the revision by themselves while they have no events, on gulpd as on etcd."""

import pytest
from comparer import difference, plain
from servers import Pair

INTERVAL = "--experimental-watch-progress-notify-interval=200ms"


@pytest.fixture(scope="module")
def pair():
    pair = Pair(flags=[INTERVAL])
    yield pair
    pair.end()


def test_quiet_watches_are_told_the_revision_from_time_to_time(pair):
    def watch(session):
        stream = session.watch_stream()
        session.put("other")
        stream.create("a", progress_notify=True)
        stream.create("a", "c", watch_id=7, progress_notify=True)
        stream.create("a")
        told = []
        for key in ["other", "a", "other"]:
            revision = session.put(key).header.revision
            told.append(
                stream.wait(f"both to hear of revision {revision}", lambda responses: heard(responses, revision))
            )
        session.drop()
        return plain(told)

    def heard(responses, revision):
        """Returns each watch's progress notice at that revision, once; none until both have one."""
        quiet = {
            response.watch_id: response
            for response in responses
            if response.header.revision == revision and not response.events and not response.created
        }
        return len(quiet) >= 2 and [quiet[watch] for watch in sorted(quiet)]

    reason = difference(*pair.both(watch))
    assert not reason, reason
