"""Projects are written out and changed as their description says."""

import os
from pathlib import Path

from compose_projects import Project, digest_of, projects_in
from facts import Aspect, Key

TEXT = "services: {}\n-- a/run 0750 --\nold\n-- link -> a/run --\n-- gone --\n-- then a/run --\nnew\n-- then remove gone --\n"


def test_a_text_becomes_a_folder_and_then_changes(tmp_path: Path) -> None:
    (tmp_path / "shop.txt").write_text(TEXT)
    [project], copy = projects_in(tmp_path), tmp_path / "copy"
    project.copy_to(copy)
    assert project.has_second_deploy and (copy / "compose.yaml").read_text() == "services: {}\n" and (copy / "gone").exists()
    assert (copy / "link").read_text() == "old\n" and os.readlink(copy / "link") == "a/run" and (copy / "link").stat().st_mode & 0o777 == 0o750
    project.change(copy, {})
    assert (copy / "a/run").read_text() == "new\n" and not (copy / "gone").exists()


def test_a_folder_changes_in_a_source_file_that_a_container_has(tmp_path: Path) -> None:
    source, copy = tmp_path / "My_Shop", tmp_path / "copy"
    (source / "app").mkdir(parents=True)
    for name in ("docker-compose.yml", "unused.py", "app/main.py"):
        (source / name).write_text(name)
    [project] = projects_in(tmp_path)
    digest = project.digest
    project.copy_to(copy)
    project.change(copy, {Key("web.0", Aspect.CONTENT, "/main.py"): digest_of(b"app/main.py")})
    assert (copy / "app/main.py").read_text() == "app/main.py\n" and (copy / "unused.py").read_text() == "unused.py"
    assert project.digest == digest and not project.is_own
    (source / "unused.py").chmod(0o700)
    assert project.digest != digest


def test_folders_of_similar_names_stay_apart() -> None:
    assert len({Project(Path(name)).name for name in ("my-shop", "My_Shop", "my.shop")}) == 3
