"""Git sources and the settings of previews on the page, in Chromium."""

import json
import re
from collections.abc import Iterator

import pytest
from browser import Browser
from git_forge import Forge, Repository, SSHServer
from git_scene import GitSite, app, project, running_git_site
from harness import Processes, Server
from launch_harness import Programs
from page_scene import faults_of_views
from selenium.webdriver import Keys

pytestmark = [pytest.mark.long("pushes"), pytest.mark.gulpd_only("the page does not depend on the kind of store")]

HOSTILE = "<img src=x class=planted onerror=window.planted=1>"


@pytest.fixture(scope="module")
def scene(server: Server, programs: Programs, module_processes: Processes) -> Iterator[GitSite]:
    with running_git_site(server, programs, module_processes) as scene:
        yield scene


@pytest.fixture(scope="module")
def browser(scene: GitSite) -> Iterator[Browser]:
    with Browser(scene.site.processes) as browser:
        browser.log_in(scene.platform.login_link())
        yield browser


@pytest.fixture
def page(browser: Browser, scene: GitSite) -> Iterator[Browser]:
    """The test must leave no error in the console."""
    yield browser
    errors = browser.errors()
    browser.driver.get(scene.platform.url)
    assert errors == []


def follow(scene: GitSite, name: str) -> tuple[Forge, Repository]:
    forge = scene.forge()
    repository = forge.repository(f"acme/{name}")
    repository.commit(project("one"))
    scene.follow(repository, name)
    return forge, repository


def test_a_pasted_url_launches_and_each_revision_shows_its_commit(page: Browser, scene: GitSite) -> None:
    forge = scene.forge()
    repository = forge.repository("acme/all")
    first = repository.commit(project("one", "shop"), message=HOSTILE)
    page.go("#/launch")
    page.fill("Repository URL", repository.url)
    page.fill("Folder", "shop")
    page.fill("Token", forge.token)
    forge.revoke()
    assert page.barriers() == []
    page.press("Deploy")
    page.wait(lambda: page.count("[role=alert]"), "the refusal of the token")
    assert scene.admin.get("/v2/git/shop").status_code == 404

    page.fill("Token", forge.token)
    page.press("Deploy")
    page.see("Deployment 1 of shop")
    page.see("succeeded", ".head")
    page.see(f"{HOSTILE}\nsucceeded · {first[:8]} of main", ".head")

    page.press("Show application", "Settings", "Repository and previews", "Webhook…")
    second = repository.commit(project("two", "shop"), message="Say two")
    assert repository.send_hook(page.value("URL"), page.value("Secret")) == 204
    old = page.value("Secret")
    page.press("Make a new secret")
    page.wait(lambda: page.value("Secret") != old, "another secret")
    assert repository.send_hook(page.value("URL"), old) == 401
    page.confirm("Close")
    scene.wait_commit("shop", second)
    page.see(f"{second[:8]} of main: Say two", "dl")
    page.press("History")
    page.see(f"Say two Live\nsucceeded · {second[:8]} of main", ".time")
    page.see(f"{HOSTILE}\nsucceeded · {first[:8]} of main", ".time")
    assert not page.count(".planted") and not page.run("return window.planted")
    assert forge.token not in page.driver.page_source

    page.go("#/launch")
    page.fill("Repository URL", repository.url)
    page.fill("Name", "shop")
    page.press("Deploy")
    page.see("shop exists already")
    scene.forget("shop")


def test_a_source_is_changed_deployed_again_and_disconnected(page: Browser, scene: GitSite) -> None:
    _, repository = follow(scene, "blog")
    tagged = repository.commit(project("two"), "release")
    repository.tag("v1.0.0", tagged)
    page.go("#/assemblies/blog/git")
    page.press("Change source…")
    page.choose("Follow", "The highest of some tags")
    page.fill("Tags", "v*")
    page.confirm("Save")
    page.see("the tags v*")
    number = scene.wait_commit("blog", tagged)["number"]

    page.press("Deploy again…", "Deploy")
    page.see(f"Deployment {number + 1} of blog")
    page.see("succeeded", ".head")
    page.press("Show repository", "Disconnect…")
    page.confirm("Disconnect")
    page.see("blog follows no repository")
    assert scene.admin.ok("GET", "/v2/assemblies/blog")["name"] == "blog"


def test_the_incident_of_a_revoked_token_leads_to_a_new_one(page: Browser, scene: GitSite) -> None:
    forge, _ = follow(scene, "wiki")
    token = forge.revoke()
    page.go("#/incidents")
    page.see("wiki cannot use its repository", ".needs")
    page.press("Show repository")
    page.see("cannot be read", "dl")
    page.press("New token…")
    page.fill("Token", token)
    page.confirm("Set")
    page.see("deployed", "dl")
    scene.forget("wiki")


def test_a_failed_push_is_shown_with_the_commit_that_stays(page: Browser, scene: GitSite) -> None:
    _, repository = follow(scene, "mail")
    first = scene.source("mail")["head"]["id"]
    scene.wait_commit("mail", repository.commit({"megam.yaml": "components: 7"}), "failed")
    page.go("#/git/mail")
    page.see("the deployment has failed", "dl")
    page.see(f"Live now is another commit, {first[:8]}", "dl")
    scene.forget("mail")


def test_previews_are_set_up(page: Browser, scene: GitSite) -> None:
    follow(scene, "docs")
    page.go("#/assemblies/docs/git")
    page.see("Pull requests get no previews.")
    page.press("Set up previews…", "Preview each pull request", "Allow the internet")
    page.fill("Days to keep one", "2")
    page.confirm("Save")
    page.see("Each open pull request gets a preview.")
    rules = scene.admin.ok("GET", "/v2/assemblies/docs/previews")["rules"]
    switches = {"pullRequests": True, "hasInternet": True, "hasData": False, "isPublic": False, "registryLogins": False}
    assert rules == switches | {"limit": 3, "lifetimeSeconds": 2 * 86_400}

    page.press("Set a variable…")
    page.fill("Name", "API_URL")
    page.fill("Value", "https://sandbox.example.com")
    page.confirm("Set")
    page.see("API_URL", "td")
    page.press("Remove… API_URL")
    page.confirm("Remove")
    page.see("No variables.")

    password = scene.admin.ok("POST", "/v2/assemblies/docs/preview-password")["password"]
    assert password not in page.driver.page_source
    page.press("Show the password")
    assert (page.value("User"), page.value("Password")) == ("preview", password)
    page.confirm("Close")
    scene.forget("docs")


def test_the_views_have_no_barriers_and_fit_a_phone(page: Browser, scene: GitSite) -> None:
    follow(scene, "news")

    def tour() -> Iterator[str]:
        for address, words in [("git", "the branch main"), ("git/news", "Look now"), ("assemblies/news/git", "No previews.")]:
            page.go(f"#/{address}")
            page.see(words)
            yield address
        for button in ("Change source…", "Set up previews…"):
            page.press(button)
            yield button
            page.confirm("Cancel")

    assert faults_of_views(page, tour()) == {}
    scene.forget("news")


@pytest.mark.needs_root("sshd needs it")
def test_a_launch_over_ssh_waits_for_its_deploy_key(server: Server, programs: Programs, processes: Processes) -> None:
    """It has a scene of its own, because the module's belongs to an ordinary user."""
    with running_git_site(server, programs, processes) as scene, Browser(processes) as page:
        forge = scene.forge("plain")
        repository = forge.repository("acme/keyed")
        repository.commit(project("one"))
        with SSHServer(forge, processes) as ssh:
            page.log_in(scene.platform.login_link())
            page.go("#/launch")
            page.fill("Repository URL", ssh.url(repository))
            page.press("Deploy")
            page.see("The deployment begins when the repository can be read.")
            ssh.authorize(page.value("Deploy key"))
            page.see("Deployment 1 of keyed")
            page.see("succeeded", ".head")
        assert page.errors() == []


def test_the_page_and_megam_agree_on_a_failed_push_until_other_files_replace_it(page: Browser, scene: GitSite) -> None:
    _, repository = follow(scene, "till")
    good = repository.commit(project("two"), message="Say two")
    scene.wait_commit("till", good)
    broken = repository.commit({"megam.yaml": "components: 7"}, message=HOSTILE)
    number = scene.wait_commit("till", broken, "failed")["number"]
    # Neither of these deploys other files.
    scene.megam("env", "set", "MOOD=calm", "--name", "till")
    scene.megam("scale", "till", "web=2", "--wait")

    for address in ("#/", "#/assemblies/till/log"):
        page.go(address)
        page.see(f"Live Say two\n{good[:8]} of main · Ada")
        page.see(f"The push “{HOSTILE}” has failed")
    page.press("Show why")
    page.see(f"Deployment {number} of till")
    assert not page.count(".planted")

    for megam in (scene.megam, scene.site.megam):
        (row,) = (each for each in megam("list", "--json").json if each["name"] == "till")
        for answer in (row, megam("show", "till", "--json").json):
            assert (answer["live"]["commit"]["id"], answer["live"]["commit"]["author"]) == (good, "Ada")
            assert answer["activity"]["deployment"]["source"]["commit"]["id"] == broken
        assert re.search(rf"(?m)^till .* {good[:8]} +{broken[:8]} has failed$", megam("list").out)
        assert f"live      {good[:8]} (main) Say two, by Ada" in megam("show", "till").text
        assert f"failed    {broken[:8]}" in megam("show", "till").text
        assert f"commit: {good[:8]} (main) Say two, by Ada" in megam("history", "till").text

    page.go("#/assemblies/till/revisions")
    assert page.run("return location.hash") == "#/assemblies/till/history"
    page.press("Roll back… to revision 1")
    page.see(f"Now: Say two\n{good[:8]}", "dialog")
    page.see("WORD of web two → one", "dialog")
    page.confirm("Roll back")
    page.see("restored by admin@localhost", ".head")
    page.see_no("has failed", ".needs")
    scene.forget("till")


def test_a_repository_that_lacks_a_value_gets_a_form(page: Browser, scene: GitSite) -> None:
    forge = scene.forge()
    repository = forge.repository("acme/needy")
    file = {"inputs": {"greeting": None}, **json.loads(app("${greeting}"))}
    repository.commit(project("one") | {"megam.yaml": json.dumps(file)})
    page.go("#/launch")
    page.fill("Repository URL", repository.url)
    page.fill("Token", forge.token)
    page.press("Deploy")
    page.see("The project needs these values")
    assert faults_of_views(page, iter(["the form"])) == {}

    page.press("Applications")
    page.see("It needs greeting.", ".application")
    assert "needy is not launched yet" in scene.megam("list").text
    page.tab_to("Give the values", Keys.ENTER)
    page.tab_to("greeting", "hello")
    page.tab_to("Save and deploy", Keys.ENTER)
    page.see("Deployment 2 of needy")
    page.see("succeeded", ".head")
    assert scene.admin.ok("GET", "/v2/assemblies/needy")["specification"]["components"][0]["environment"]["WORD"] == "hello"
    scene.forget("needy")


def test_a_launch_that_crashes_is_not_live_and_its_failure_ends_with_a_variable(page: Browser, scene: GitSite) -> None:
    repository = scene.forge().repository("acme/picky")
    file = json.loads(app("one", command=["sh", "-c", 'test -n "$MOOD" && exec sleep 9000'], ready_after="500ms")) | {"keep-revisions": 2}
    commit = repository.commit(project("one") | {"megam.yaml": json.dumps(file)}, message="Want a mood")
    scene.follow(repository, "picky", expect=None)
    page.go("#/assemblies/picky")
    page.see("The push “Want a mood” has failed")
    page.see("Nothing is live yet", ".head")
    scene.megam("env", "set", "MOOD=calm", "--name", "picky")
    page.see_no("The push “Want a mood” has failed")

    # The revision that has brought the commit is pruned.
    for count in (2, 3, 1):
        scene.megam("scale", "picky", f"web={count}", "--wait")
    assert scene.megam("history", "picky", "--json").json[0]["revision"] > 1
    page.see("revision 5", ".head")
    page.see(f"Live Want a mood\n{commit[:8]}", ".head")
    scene.megam("stop", "picky", "--wait")
    page.see("Last ran Want a mood", ".head")
    scene.forget("picky")


def test_a_push_that_crashes_is_told_once_with_its_last_line_one_click_away(page: Browser, scene: GitSite) -> None:
    _, repository = follow(scene, "shaky")
    crashing = app("two", command=["sh", "-c", "echo cannot open $((6 * 7)).yml; exit 3"], ready_after="500ms")
    scene.wait_commit("shaky", repository.commit(project("two") | {"megam.yaml": crashing}, message="Read the settings"), "failed")
    page.go("#/")
    page.see("1 open incident")
    for address in ("#/", "#/assemblies/shaky/history"):
        page.go(address)
        page.see("restored after a failure")
        page.see("ended with exit code 3", ".need")
        page.wait(lambda: page.count("main .need") == 1, "one notice")
    page.press("Show why")
    page.see("cannot open 42.yml", "[role=alert]")
    scene.forget("shaky")
