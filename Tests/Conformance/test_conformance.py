"""Runs every case: see conformance.py."""

import cases_compaction
import cases_delete
import cases_lease
import cases_put
import cases_range
import cases_txn
import cases_watch
import differences
import pytest
from harness import ROOT
from servers import judge

SUBJECTS = [cases_range, cases_put, cases_delete, cases_txn, cases_compaction, cases_lease, cases_watch]
CASES = [case for subject in SUBJECTS for case in subject.CASES]


@pytest.mark.parametrize("case", CASES, ids=[case.name for case in CASES])
def test_gulpd_answers_as_etcd_does(pair, case):
    reason = judge(case, pair.run(case))
    assert not reason, reason


def test_there_are_as_many_cases_as_promised():
    assert len(CASES) >= 400


def test_the_manual_lists_every_difference() -> None:
    page = (ROOT / "docs/store/compatibility.md").read_text()
    changes = [entry.change for entry in vars(differences).values() if isinstance(entry, differences.Later)]
    assert changes and not [change for change in changes if change not in page]
