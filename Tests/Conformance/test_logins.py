"""Runs the cases of users, roles and rights, on servers whose tables are empty before each case."""

from collections.abc import Iterator

import cases_auth
import cases_rights
import pytest
from conformance import Case
from servers import Pair, judge
from session import Session

CASES = [*cases_auth.CASES, *cases_rights.CASES]


@pytest.fixture(scope="module", params=[1, 3], ids=["one member", "a follower of three"])
def pair(request: pytest.FixtureRequest) -> Iterator[Pair]:
    pair = Pair(request.param, flags=["--bcrypt-cost=4"])
    yield pair
    pair.end()


def forget_users(session: Session) -> None:
    cases_auth.log_in(session, "root")
    session.call("AuthDisable")
    for name in session.call("UserList").users:
        session.call("UserDelete", name=name)
    for role in session.call("RoleList").roles:
        session.call("RoleDelete", role=role)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_logins_work_as_in_etcd(pair: Pair, case: Case) -> None:
    pair.both(forget_users)
    reason = judge(case, pair.run(case))
    assert not reason, reason
