"""The gateway carries every file of the shipped catalogue."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_every_file_is_embedded_under_its_own_path() -> None:
    folder = ROOT / "cluster/catalogue"
    files = {str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file() and path.suffix != ".pyc"}
    embedded = re.findall(r'\{"(.+?)", .*\n#embed ".*/cluster/catalogue/(.+?)"', (ROOT / "Sources/Platform/CPage/catalogue.c").read_text())
    assert sorted(embedded) == [(name, name) for name in sorted(files)]
