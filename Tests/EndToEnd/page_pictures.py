"""Takes pictures of every view of the page: wide and narrow, light and dark.

    .venv/bin/python Tests/EndToEnd/page_pictures.py DIRECTORY [daily]

With `daily` it takes those of page_daily_scene.py. The files sheet-N.png show them side by side.
docs/reference/page.png comes from Tests/Packages/test_page_pushes.py.
"""

import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from browser import NARROW, WIDE, Browser
from doors import site_with_doors
from harness import Processes, Server, built
from launch_harness import find_programs
from page_daily_scene import daily_tour, set_daily_scene
from page_scene import FILES, set_scene, tour
from platform_harness import Platform

GRAPH_SECONDS = 40
VIEWS_ON_A_SHEET = 4


def take_pictures(page: Browser, views: Iterator[str], directory: Path) -> None:
    rows = []
    for view in views:
        rows.append("<div style='display: flex; gap: 8px; margin: 8px'>")
        for shape, (width, _) in {"narrow": NARROW, "wide": WIDE}.items():
            page.resize(width, 960)
            for scheme in ("dark", "light"):
                page.prefer(scheme)
                page.drawn()
                page.driver.save_screenshot(directory / (name := f"{view}-{shape}-{scheme}.png"))
                rows[-1] += f"<img src='{name}' height='560'>"
    page.resize(2000, 570 * VIEWS_ON_A_SHEET)
    sheet = directory / "sheet.html"
    for first in range(0, len(rows), VIEWS_ON_A_SHEET):
        sheet.write_text("<body style='margin: 0; background: grey'>" + "</div>".join(rows[first : first + VIEWS_ON_A_SHEET]))
        page.driver.get(sheet.as_uri())
        page.driver.save_screenshot(directory / f"sheet-{first // VIEWS_ON_A_SHEET}.png")
    sheet.unlink()


def main(directory: Path, is_daily: bool) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    server = Server(str(built("gulpd")), "gulpd")
    with (
        tempfile.TemporaryDirectory(prefix="gulp-pictures-") as scratch,
        site_with_doors(server, find_programs(server), Processes(scratch), ["n1"], engines=1, lease=30) as doors,
        Platform(doors[0].agent.site, analytics=True, flags=["--page-dir", FILES]) as platform,
        Browser(platform.site.processes) as page,
    ):
        if is_daily:
            set_daily_scene(platform)
        else:
            set_scene(platform)
        time.sleep(GRAPH_SECONDS)
        page.log_in(platform.login_link())
        page.press("Later")
        take_pictures(page, daily_tour(page) if is_daily else tour(page), directory)


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["daily"]):
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve(), is_daily=len(sys.argv) > 2)
