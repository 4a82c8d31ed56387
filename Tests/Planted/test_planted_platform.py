"""The copy with the platform's mistakes is built only in its shard, so the gate checks that they fit the sources."""

from pathlib import Path

from planted_platform import planted_files
from variant import read_variants


def test_each_mistake_fits_the_sources() -> None:
    variants = read_variants(Path(__file__).parent / "platform")
    texts = "".join(planted_files(variants).values())
    assert variants and all(texts.count(f"planted_{variant.name}()") > 1 for variant in variants)
