"""The file by which `megam upgrade` compares two builds has the numbers that the sources have."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]


def found(name: str, pattern: str) -> list[str]:
    [file] = ROOT.glob(f"Sources/**/{name}")
    return re.findall(pattern, file.read_text())


def test_the_stated_formats_are_those_of_the_sources() -> None:
    stated = dict(re.findall(r"(?m)^(\w+) (\d+)$", (ROOT / "cluster/debian/gulpd/formats").read_text()))
    assert stated["store"] == max(found("ProtocolVersion.swift", r"= ProtocolVersion\((\d+)\)"), key=int)
    assert [stated["files"]] == found("MemberStorage.swift", r"layoutVersion: UInt32 = (\d+)")
    assert [stated["archive"]] == found("Segment.swift", r"let layout = (\d+)")
    [migrations] = found("Accounts/Schema.swift", r"dialect in\s+\[(.*)\]")
    assert int(stated["accounts"]) == migrations.count(",") + 1
