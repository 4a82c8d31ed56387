"""Finds data that is too large or too particular for the repository, in a folder `shared` beside the repository's own."""

from pathlib import Path

from tiers import AllowedSkip

SHARED = Path(__file__).resolve().parents[3] / "shared"


def shared_data(*parts: str) -> Path:
    """The path of a file or folder in there. A plain clone has no such folder and skips the test; with the folder, missing data fails it."""
    # pytest then reports the skip at the caller's line.
    __tracebackhide__ = True
    if not SHARED.exists():
        raise AllowedSkip("there is no folder ../shared")
    path = SHARED.joinpath(*parts)
    assert path.exists(), f"{path} is missing; complete the folder {SHARED}, or move the repository away from it"
    return path
