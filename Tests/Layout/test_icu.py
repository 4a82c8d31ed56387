"""The programs have only a part of ICU's tables (docs/contributing/decisions/packages.md), and the sources ask for no more."""

import re
from pathlib import Path

SOURCES = Path(__file__).resolve().parents[2] / "Sources"
# Other languages, sorting by language, transliteration, units, and character sets that Foundation does not convert itself.
NEEDS_MORE = re.compile(
    r'Locale\(identifier: (?!"en_US)|Locale\.(current|autoupdating)|\.localized(?!Description)[A-Z]\w*|applyingTransform|\.byWords'
    r"|(ByteCount|Measurement|DateComponents)Formatter|\.(isoLatin2|windowsCP\d+|shiftJIS|japaneseEUC|iso2022JP)\b"
)


def test_no_source_needs_the_tables_that_are_left_out() -> None:
    assert [f"{path.name}: {found[0]}" for path in SOURCES.rglob("*.swift") if (found := NEEDS_MORE.search(path.read_text()))] == []
