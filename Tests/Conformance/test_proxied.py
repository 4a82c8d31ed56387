"""Runs the cases through a proxy, which must answer as a member of etcd does."""

from collections.abc import Iterator

import pytest
from conformance import Case
from proxy_harness import Proxy
from servers import Pair, judge
from test_conformance import CASES


@pytest.fixture(scope="module", params=["", "tenant/"], ids=["plain", "namespace"])
def namespace(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="module")
def pair(namespace: str) -> Iterator[Pair]:
    pair = Pair()
    try:
        pair.targets[1] = Proxy.before([pair.targets[1]], f"--namespace={namespace}").wait_ready()
        yield pair
    finally:
        pair.targets[1].close()
        pair.end()


@pytest.mark.parametrize("case", CASES, ids=[case.name for case in CASES])
def test_a_proxy_answers_as_etcd_does(pair: Pair, namespace: str, case: Case) -> None:
    transcripts = pair.run(case)
    if namespace and any(text.startswith("HashKV") for text, _ in transcripts[0]):
        pytest.skip("the hash covers the prefix")
    reason = judge(case, transcripts)
    assert not reason, reason
