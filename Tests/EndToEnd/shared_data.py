"""Finds data that is too large or too particular for the repository, in a folder `shared` beside the repository's own."""

import os

import pytest
from harness import ROOT

SHARED = ROOT.parent / "shared"


def shared_data(*parts):
    """The path of a file or folder in there. Where it is missing the test is skipped; with CI=true in the environment it fails, so that a CI
    machine that has lost its data does not pass."""
    path = SHARED.joinpath(*parts)
    if path.exists():
        return path
    if os.environ.get("CI") == "true":
        pytest.fail(f"{path} is missing, which a CI machine must have")
    pytest.skip(f"{path} is missing: this test needs data that lies beside the repository")
