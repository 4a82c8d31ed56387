"""The comparer finds what differs, and the lists excuse only what they name."""

from dataclasses import replace

import pytest
from comparer import Listed, compare, judge
from facts import DEPLOY, DONE, REFUSED, UNKNOWN, Aspect, Facts, Key

STATE = Key("web.0", Aspect.STATE)
RUNNING: Facts = {DEPLOY: DONE, STATE: "running"}
PORT = Listed("PORT", "is not set", "is set", {"one": [r"variable PORT: none -> \d+"]})


def web(aspect: Aspect, item: str, value: str) -> Facts:
    """A running container with one more fact."""
    return RUNNING | {Key("web.0", aspect, item): value}


def page(content: str, modified: int) -> Facts:
    """A running container with one file."""
    return web(Aspect.CONTENT, "/page", content) | web(Aspect.MODIFIED, "/page", str(modified))


def lines(docker: list[Facts], megam: list[Facts], again: list[Facts] | None = None) -> list[str]:
    """The differences as text."""
    return [str(difference) for difference in compare(docker, megam, again)]


@pytest.mark.parametrize("aspect", sorted(set(Aspect) - {Aspect.MODIFIED}))
def test_another_value_is_found(aspect: Aspect) -> None:
    assert lines([web(aspect, "x", "1")], [web(aspect, "x", "1")]) == []
    assert lines([web(aspect, "x", "1")], [web(aspect, "x", "500")]) == [f"launch web.0 {aspect} x: 1 -> 500"]


@pytest.mark.parametrize("aspect", sorted(set(Aspect) - {Aspect.CONTENT, Aspect.MODIFIED, Aspect.SECONDS, Aspect.ADDRESS}))
def test_a_fact_of_one_side_is_found(aspect: Aspect) -> None:
    assert lines([web(aspect, "x", "1")], [RUNNING]) == [f"launch web.0 {aspect} x: 1 -> none"]
    assert lines([RUNNING], [web(aspect, "x", "1")]) == [f"launch web.0 {aspect} x: none -> 1"]


def test_a_fact_that_one_side_cannot_tell_is_left_out() -> None:
    unknown, known = web(Aspect.VARIABLE, "HOME", UNKNOWN), web(Aspect.VARIABLE, "HOME", "/root")
    assert lines([unknown], [known]) == lines([known], [unknown]) == lines([unknown], [RUNNING]) == []


def test_only_the_cause_is_named() -> None:
    docker = web(Aspect.FILE, "/app", "folder") | web(Aspect.FILE, "/app/run", "file") | web(Aspect.CONTENT, "/app/run", "a")
    assert lines([docker], [{DEPLOY: REFUSED}]) == ["launch project deploy: done -> refused"]
    assert lines([docker], [{DEPLOY: DONE, STATE: "exited with 1"}]) == ["launch web.0 state: running -> exited with 1"]
    assert lines([docker], [{DEPLOY: DONE}]) == ["launch web.0 state: running -> none"]
    assert lines([docker], [RUNNING]) == ["launch web.0 file /app: folder -> none"]


def test_an_update_that_ships_the_old_file_is_found() -> None:
    assert lines([page("old", 1), page("new", 2)], [page("old", 1), page("old", 1)]) == ["update web.0 content /page: new -> old"]


def test_a_changed_file_must_be_newer_whatever_its_time() -> None:
    docker = [page("old", 100), page("new", 200)]
    assert lines(docker, [page("old", 5), page("new", 6)]) == []
    assert lines(docker, [page("old", 5), page("new", 5)]) == ["update web.0 modified /page: newer -> not newer"]


def test_a_difference_that_stays_is_named_once() -> None:
    assert lines([page("a", 1)] * 2, [page("b", 1)] * 2) == ["launch web.0 content /page: a -> b"]


@pytest.mark.parametrize(("docker", "megam", "count"), [(1, 55, 0), (100, 250, 0), (1, 70, 1), (70, 1, 1)])
def test_times_differ_only_by_much(docker: int, megam: int, count: int) -> None:
    assert len(lines([web(Aspect.SECONDS, "x", str(docker))], [web(Aspect.SECONDS, "x", str(megam))])) == count


def test_output_may_differ_in_addresses_and_times_but_not_in_other_numbers() -> None:
    docker = [web(Aspect.OUTPUT, "2030-01-02T03:04:05.6Z 172.18.0.2 got 200 in 3ms", "1")]
    assert lines(docker, [web(Aspect.OUTPUT, "2030-01-03T13:14:15.7Z 10.88.0.7 got 200 in 1.5s", "1")]) == []
    assert len(lines(docker, [web(Aspect.OUTPUT, "2030-01-02T03:04:05.6Z 172.18.0.2 got 502 in 3ms", "1")])) == 2


def test_only_the_facts_that_change_on_docker_itself_are_left_out() -> None:
    def run(word: str, user: str) -> list[Facts]:
        return [web(Aspect.FILE, f"/tmp/{word}", "file") | web(Aspect.VARIABLE, "SEED", word) | web(Aspect.FILE, "/tmp/stays", user)]

    assert len(lines(run("a", "root"), run("c", "root"))) == 3
    assert lines(run("a", "root"), run("c", "root"), run("b", "root")) == []
    assert lines(run("a", "root"), run("c", "app"), run("b", "root")) == ["launch web.0 file /tmp/stays: root -> app"]


def test_an_entry_excuses_only_its_own_lines() -> None:
    differences = compare([RUNNING], [web(Aspect.VARIABLE, "PORT", "80") | web(Aspect.VARIABLE, "SUPPORT", "80")])
    verdict = judge(differences, "one", "4.3", [PORT], [])
    assert verdict.accepted == {"PORT": ["launch web.0 variable PORT: none -> 80"]} and not verdict.faults and not verdict.stale
    assert verdict.unlisted == ["launch web.0 variable SUPPORT: none -> 80"]
    assert judge(differences, "one", "4.3", [], [PORT]).faults == verdict.accepted
    assert judge(compare([RUNNING], [web(Aspect.VARIABLE, "PORT", "80x")]), "one", "4.3", [PORT], []).unlisted


@pytest.mark.parametrize("project", ["two", None])
def test_only_a_general_entry_counts_in_other_projects(project: str | None) -> None:
    differences = compare([RUNNING], [web(Aspect.VARIABLE, "PORT", "80")])
    assert judge(differences, project, "4.3", [PORT], []).unlisted
    assert not judge(differences, project, "4.3", [replace(PORT, is_general=True)], []).unlisted
    assert not judge([], project, "4.3", [replace(PORT, is_general=True)], []).stale


def test_an_entry_that_no_longer_shows_is_found() -> None:
    assert judge([], "one", "4.3", [PORT], []).stale == judge([], "one", "4.3", [], [PORT]).stale != []
    assert not judge([], "one", "4.3", [], [replace(PORT, is_sporadic=True)]).stale


def test_an_entry_counts_only_on_its_versions_of_podman() -> None:
    differences, old = compare([RUNNING], [web(Aspect.VARIABLE, "PORT", "80")]), replace(PORT, podman=("4.3",))
    assert judge(differences, "one", "5.4", [], [old]).unlisted and not judge([], "one", "5.4", [], [old]).stale
