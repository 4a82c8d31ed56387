"""An application with a route, variables and a scheduled job, and a walk through the views that a developer uses daily."""

import json
from collections.abc import Iterator

from browser import Browser
from page_scene import launch
from platform_harness import Platform
from selenium.webdriver import Keys

NOTES = """\
name: notes  # Ask Ann first.
inputs:
  level: info
components:
  web:
    command: [sh, -c, 'echo "says $WORD at $LEVEL with ${#API_TOKEN} letters"; exec python3 -Sum http.server -b 127.0.0.1 "$PORT"']
    ports: [http]
    health: {http: "/?alive", interval: 300ms, timeout: 30s}
    update: {stable-for: 0s, linger: 0s}
    routes: [notes.test]
    env:
      WORD: hello  # It greets.
      LEVEL: ${level}
""".replace("${#", "$${#")
JOB = """\
  report:
    kind: job
    command: [sh, -c, 'echo reporting; exit 3']
    restart: never
    schedule: {cron: "30 2 29 feb *", time-zone: Europe/Berlin}
"""
DATABASE = """\
  db:
    command: [sh, -c, 'cd "$MEGAM_VOLUME_DATA"; touch starts; echo "$(wc -l < starts) starts before"; date >> starts; exec sleep 86400']
    volumes: [data]
    ready-after: 100ms
    backup: {schedule: "30 2 29 feb *", to: "node:n1", password: {secret: backup-password}}
"""


def type_line(page: Browser, line: str) -> None:
    page.keys(line, Keys.ENTER)


def set_daily_scene(platform: Platform) -> None:
    platform.admin.ok("PUT", "/v2/secrets/notes/backup-password", json={"value": "only for this test"})
    launch(platform, NOTES + JOB + DATABASE)
    launch(platform, json.dumps({"name": "idle", "components": {"web": {"command": "sleep 86400", "count": 0}}}))
    platform.admin.ok("POST", "/v2/assemblies/notes/start", json={"again": ["report"]})
    platform.admin.ok("POST", "/v2/instances/notes.db.0/backup")
    platform.admin.ok("PUT", "/v2/assemblies/notes", json={"inputs": {"level": "debug"}})


def daily_tour(page: Browser) -> Iterator[str]:
    """Shows each view and dialog, and yields its name."""
    for name, address, words, *buttons in [
        ("addresses", "", "https://notes.test"),
        ("address", "assemblies/notes", "GET /?alive"),
        ("restart", "assemblies/notes", "replaced in turn", "Restart…"),
        ("rollback", "assemblies/notes", "LEVEL of", "Roll back…"),
        ("scaled-to-0", "assemblies/idle", "scaled to 0"),
        ("runs", "assemblies/notes/log", "are hidden", "Hide health probes"),
        ("variables", "assemblies/notes/variables", "hello"),
        ("add-secret", "assemblies/notes/variables", "nor shown again", "Add a secret…"),
        ("change-variable", "assemblies/notes/variables", "It overrides the file", "Change… WORD of web"),
        ("import-env", "assemblies/notes/variables", "Each line becomes a setting", "Import .env…"),
        ("own-routes", "assemblies/notes/routes", "1 instance"),
        ("axes", "assemblies/notes/graphs", "Memory"),
        ("scaling", "assemblies/notes/policies", "Time zone", "Add scaling…", "Add a schedule"),
        ("healing", "assemblies/notes/policies", "Brake", "Add healing…"),
        ("placement", "assemblies/notes/policies", "label:NAME", "Add placement…"),
        ("schedules", "assemblies/notes/schedules", "exit code 3"),
        ("backups", "assemblies/notes/data", "1 backup at"),
        ("restore", "assemblies/notes/data", "present data is kept", "Restore… db 0"),
        ("routes", "routes", "renews"),
        ("add-certificate", "routes", "In PEM", "Add your own…"),
        ("acme", "routes", "I agree", "Choose a service…"),
        ("manual", "manual", "Guides"),
        ("manual-page", "manual/routes", "The forms of a route"),
    ]:
        page.go(f"#/{address}")
        page.press(*buttons)
        page.see(words)
        yield name
        if page.count("dialog"):
            page.confirm("Cancel")
    page.go("#/assemblies/idle/variables")
    page.press("Add a variable…")
    page.fill("Name", "MODE")
    page.fill("Value", "quiet")
    page.press("Show plan")
    page.see("What will happen")
    yield "variable-plan"
    page.confirm("Apply")
    page.go("#/deployments")
    page.see("Settings: MODE", ".time")
    yield "deployments"
    page.press("Settings: MODE")
    page.see("revision 2", ".head")
    yield "deployment"
    page.go("#/assemblies/notes/console?instance=web.0")
    page.press("Start")
    page.see("Connected")
    type_line(page, r"ls --color -d /e*; printf '\033[1;32m%s\033[m\n' $WORD$WORD")
    page.see("hellohello", ".output")
    yield "console"
    page.go("#/launch")
    page.fill("File", "services:\n  web:\n    image: localhost/web:${TAG:-1}\n    environment: {KEY: '${KEY:?}'}\n")
    page.fill("Name", "composed")
    page.see("TAG", "label")
    yield "compose"
