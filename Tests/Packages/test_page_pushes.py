"""A team's first week in a browser, on a created cluster with a real Gitea.

The test saves a picture of each step, for a desktop and a phone. It prints their folder, which MEGAM_PICTURES may name.
"""

import json
import os
from pathlib import Path

import pytest
from browser import Browser
from gitea_forge import GiteaRepository
from laptop import PATIENCE
from test_git_journey import SITE, Journey, gitea, internet, journey, step  # noqa: F401
from test_page_journey import Person

pytestmark = pytest.mark.long("pushes")

BROKEN_STEP = r"RUN printf '\033[31mcart.js:%d: no such module\033[0m\n' $((6 * 7)); exit 3"


def project(word: str, build_step: str | None = "") -> dict[str, str]:
    """With None it builds nothing. A preview's build would need BuildKit, which these machines cannot fetch."""
    source = {"image": "busybox", "volumes": ["./site:/www:ro"]} if build_step is None else {"build": "."}
    web = {
        **source, "command": ["httpd", "-f", "-p", "8000", "-h", "/www"], "ports": ["8000"], "stop_signal": "SIGKILL",
        "environment": {"PAYMENT_TOKEN": "${PAYMENT_TOKEN:?}"},
        "x-megam": {"routes": [{"log": True}], "ready-after": "100ms", "update": {"stable-for": "0s", "linger": "0s"}},
    }  # fmt: skip
    return {"compose.yaml": json.dumps({"services": {"web": web}}), "Dockerfile": f"FROM busybox\n{build_step or ''}\nCOPY site /www\n", "site/index.html": f"{word}\n"}


def launch_by_url(person: Person, team: Journey) -> str:
    page = person.page
    first = team.repository.push(project("one"), "Open the shop")
    person.look("empty")
    page.press("Launch…")
    person.fill({"Repository URL": team.repository.url, "Token": (team.laptop.folder / "token").read_text()})
    person.look("repository")
    page.press("Deploy")
    person.await_text("The project needs these values")
    assert "megam " not in page.text(".need, .values-form")
    person.look("values")
    page.fill("PAYMENT_TOKEN", "token-of-production")
    page.press("Save and deploy")
    person.await_text("succeeded", ".head")
    person.look("deployment")
    team.visitor.expect(SITE, "200 one\n", PATIENCE)
    page.press("Applications")
    page.see(f"Live Open the shop\n{first[:8]} of main · Ada", ".application")
    page.see(f"https://{SITE}", ".application")
    return first


def find_a_broken_push(person: Person, team: Journey) -> None:
    page = person.page
    team.repository.push(project("two", BROKEN_STEP), "Add the cart")
    person.await_text("The push “Add the cart” has failed", ".application")
    assert "Live Open the shop" in page.text(".application")
    person.look("failed-push")
    page.press("Show why")
    page.see("cart.js:42: no such module", "[role=alert]")
    page.see("cart.js:42: no such module", ".log .ink1")
    person.look("cause")
    page.go("#/assemblies/shop")
    page.see("The push “Add the cart” has failed")
    person.look("failed-push-in-application")

    team.repository.push(project("two"), "Add the cart's module")
    person.await_text("Live Add the cart's module", ".head")
    page.see_no("The push “Add the cart” has failed")
    team.visitor.expect(SITE, "200 two\n", PATIENCE)
    page.press("Logs and graphs", "Requests")
    page.see(f"GET {SITE}/", "td")
    person.look("requests")


def preview_two_pull_requests(person: Person, team: Journey) -> None:
    page = person.page
    page.press("Settings", "Repository and previews", "Set up previews…", "Preview each pull request")
    page.fill("Previews at once", "1")
    page.confirm("Save")
    for branch in ("new-logo", "dark-mode"):
        team.repository.push(project(branch, None), f"Draw {branch}", branch)
        team.repository.open_pull(branch)
    page.press("Applications")
    person.await_text("failed", ".previews")
    page.see("#1 new-logo", ".previews")
    page.see("#2 dark-mode\nPull request\nwaits for a place", ".previews")
    page.press("failed")
    # A secret that is also a part of the address must not break the link.
    page.fill("PAYMENT_TOKEN", "example")
    page.press("Save and deploy")
    person.await_text(f"preview-1--{SITE}", ".previews")
    page.press("Applications")
    page.see("running", ".previews")
    assert "--trial-" not in page.text()
    links = page.run("return [...document.querySelectorAll('.previews a')].map(each => each.href)")
    assert f"{team.repository.url.removesuffix('.git')}/pulls/1" in links and f"https://preview-1--{SITE}/" in links
    person.look("previews")
    listed = team.laptop.megam("list").stdout
    assert "preview of shop: #1 new-logo" in listed and "#2 waits for a preview" in listed
    shown = team.laptop.megam("show", "shop").stdout
    assert "preview   #1 new-logo, running" in shown and "preview   #2 dark-mode, waits" in shown
    assert team.laptop.megam("exec", "-n", "shop.web", "--", "sh", "-c", "echo $PAYMENT_TOKEN").stdout == "token-of-production\n"
    page.press("#1 new-logo")
    page.see("a preview of shop", ".head")
    person.look("preview")


def roll_back(person: Person, team: Journey, first: str) -> None:
    page = person.page
    page.go("#/assemblies/shop/history")
    page.see("Add the cart's module Live", ".time")
    person.look("history")
    page.press("Roll back…")
    page.see(f"Afterwards: Open the shop\n{first[:8]} of main", "dialog")
    assert "sha256" not in page.text("dialog")
    person.look("rollback")
    page.confirm("Roll back")
    person.await_text("Live Open the shop", ".head")
    team.visitor.expect(SITE, "200 one\n", PATIENCE)
    assert f"live      {first[:8]} (main) Open the shop, by Ada, restored" in team.laptop.megam("show", "shop").stdout


def show_three_applications(person: Person, team: Journey) -> None:
    """The view that docs/reference/page.png shows."""
    for name, message, files in [("blog", "Publish the January notes", None), ("docs", "Describe the returns policy", "services: 7\n")]:
        repository = GiteaRepository(team.gitea, name, team.laptop.folder)
        repository.push(project(name, None), message)
        team.laptop.megam("env", "set", f"PAYMENT_TOKEN={name}", "--name", name)
        team.laptop.megam("deploy", repository.url, "--token-file", str(team.laptop.folder / "token"), "--poll", "2s")
        if files:
            repository.push({"compose.yaml": files}, "Split the services")
    person.page.press("Applications", "Hide this list")
    person.await_text("The push “Split the services” has failed", ".application")
    person.page.see("https://blog.example.test", ".application")
    person.look("applications")


def test_from_a_pasted_url_to_a_rollback(journey: Journey, tmp_path: Path) -> None:  # noqa: F811
    flags = [f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {journey.visitor.address}", "--ignore-certificate-errors"]
    with Browser(journey.internet.processes, flags) as page:
        person = Person(page, Path(os.environ.get("MEGAM_PICTURES", tmp_path / "pictures")))
        page.log_in(journey.link, "@")
        page.press("Later")
        with step("launch by the URL"):
            first = launch_by_url(person, journey)
        with step("a broken push, and a good one"):
            find_a_broken_push(person, journey)
        with step("previews"):
            preview_two_pull_requests(person, journey)
        with step("a rollback"):
            roll_back(person, journey, first)
        with step("the README's picture"):
            show_three_applications(person, journey)
