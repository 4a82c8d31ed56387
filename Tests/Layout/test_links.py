"""Every link in the README and the manual leads to a file and a heading that exist, and the index lists every page."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
MANUAL = [page for page in DOCS.rglob("*.md") if page.parent.name != "decisions"]
FENCED = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)


def anchors(page: Path) -> set[str]:
    """Returns the anchors of a page's headings, as GitHub and GitLab make them."""
    headings = re.findall(r"^#+ (.*)", FENCED.sub("", page.read_text()), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links(page: Path) -> list[str]:
    """Returns the targets of a page's links and images, without those in code and those to other sites."""
    prose = re.sub(r"`[^`\n]*`", "", FENCED.sub("", page.read_text()))
    return [target for target in re.findall(r"\]\(([^)\s]+)\)", prose) if "://" not in target]


def broken_links(page: Path) -> list[str]:
    def resolves(link: str) -> bool:
        name, _, anchor = link.partition("#")
        target = page.parent / name if name else page
        return target.exists() and (not anchor or anchor in anchors(target))

    return [link for link in links(page) if not resolves(link)]


def test_every_link_resolves() -> None:
    pages = [ROOT / "README.md", *DOCS.rglob("*.md")]
    assert {str(page.relative_to(ROOT)): broken for page in pages if (broken := broken_links(page))} == {}


def test_the_index_lists_every_page() -> None:
    assert {str(page.relative_to(DOCS)) for page in MANUAL} - set(links(DOCS / "README.md")) == {"README.md"}


def test_no_two_pages_have_one_name() -> None:
    """The gateway and the packages hold the pages without their folders."""
    assert len({page.name for page in MANUAL}) == len(MANUAL)


def test_the_start_and_the_guides_stay_short() -> None:
    assert 0 < sum(len(page.read_text().split()) for page in MANUAL if page.parent.name in ("start", "guides")) <= 15_000


def test_the_guide_to_drills_and_rehearsals_has_at_most_600_words() -> None:
    page = (ROOT / "docs/guides/database.md").read_text()
    text = page.partition("\n## Drills and rehearsals\n")[2].partition("\n## ")[0]
    assert "megam backups drill" in text and "megam deploy --rehearse" in text
    assert len(text.split()) <= 600


def test_the_guide_from_a_repository_to_a_preview_has_at_most_600_words() -> None:
    text = (ROOT / "docs/guides/git.md").read_text()
    assert "megam deploy https://" in text and "megam preview on" in text
    assert len(text.split()) <= 600


def test_the_code_names_only_pages_that_exist() -> None:
    files = [path for folder in ("Sources", "cluster", "chaos") for path in (ROOT / folder).rglob("*") if path.is_file()]
    texts = [path.read_text(errors="replace") for path in files if path.suffix != ".pyc"]
    named = {name for text in texts for name in re.findall(r"\bdocs/[\w./-]+\.md", text)}
    assert named and {name for name in named if not (ROOT / name).exists()} == set()


def test_a_missing_file_and_a_missing_heading_are_found(tmp_path: Path) -> None:
    page = tmp_path / "a.md"
    page.write_text("# Ports, `auto`\n```\n# Code\n```\n[a](#ports-auto) [b](a.md#code) [`c`](b.md) `[d](e)` [f](https://example.org)\n")
    assert broken_links(page) == ["a.md#code", "b.md"]
