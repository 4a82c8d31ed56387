"""A small cluster with something of everything, and a walk through each view of the page."""

import base64
import io
import json
import os
import zipfile
from collections.abc import Iterator
from typing import Any

from browser import NARROW, WIDE, Browser
from harness import ROOT
from platform_harness import Platform
from waiting import wait_until

FILES = ROOT / "Sources/WebUI/Files"
FLAGS = ["--page-dir", os.environ["MEGAM_PAGE_DIR"]] if "MEGAM_PAGE_DIR" in os.environ else []
SSH_KEY = "ssh-ed25519 " + base64.b64encode(b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + bytes(range(32))).decode()
SHOP = """\
name: shop
inputs:
  release: "1.4"
components:
  db:
    command: [sh, -c, 'echo "ready to accept connections"; exec sleep 86400']
    volumes: [data]
    requirements: {cores: 0.5, memory: 256MiB}
    ready-after: 100ms
  web:
    count: 3
    requirements: {cores: 0.25, memory: 128MiB}
    ready-after: 100ms
    env: {RELEASE: "${release}"}
    command:
      - python3
      - -uc
      - |
        import math, os, random, socket, time
        out = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        while True:
            print("GET", random.choice(["/", "/cart", "/item/99", "/search?q=tea"]), 200, random.randint(3, 40), "ms")
            out.sendto(b"requests %d" % (40 + 15 * math.sin(time.time() / 7) + 12 * random.random()), os.environ["MEGAM_METRICS"])
            time.sleep(1)
policies:
  mend: {components: [web], heal: {after: 10s}}
"""


def script(name: str, commands: str) -> str:
    """Returns the file of an assembly whose one component runs commands of sh."""
    return json.dumps({"name": name, "components": {"web": {"ready-after": "100ms", "command": ["sh", "-c", commands]}}})


def launch(platform: Platform, text: str, wait: bool = True, **fields: Any) -> None:
    name = platform.admin.ok("POST", "/v2/assemblies", json={"text": text, **fields})["name"]
    wait_until(lambda: not wait or (platform.site.record(name) or {}).get("state") == "running", f"{name} to run")


def zipped(files: dict[str, str | bytes]) -> bytes:
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return buffer.getvalue()


def set_scene(platform: Platform) -> None:
    for path, body in [
        ("organisations", {"name": "research"}),
        ("people", {"email": "ada@example.org", "name": "Ada Lovelace", "organisation": "research"}),
        ("keys", {"name": "deploy", "signs": True}),
        ("ssh-keys", {"publicKey": f"{SSH_KEY} laptop"}),
        ("catalogue", {"text": SHOP, "description": "Three web servers and their database."}),
    ]:
        platform.admin.ok("POST", f"/v2/{path}", json=body)
    launch(platform, script("reports", "echo 'ERROR connection refused: db:5432'; exit 1"), wait=False, organisation="research")
    launch(platform, script("blog", "exec sleep 86400"))
    launch(platform, SHOP)
    platform.admin.ok("POST", "/v2/assemblies/shop/scale", json={"counts": {"web": 4}})


def tour(page: Browser) -> Iterator[str]:
    """Shows each view of the scene and each kind of dialog, and yields its name. It ends logged out."""
    for name, address, words, *buttons in [
        ("overview", "", "connection refused"),
        ("status", "assemblies/shop", "Why here", "db 0"),
        ("scale", "assemblies/shop", "Scale shop", "Scale…"),
        ("destroy", "assemblies/shop", "This keeps", "Destroy…"),
        ("failing", "assemblies/reports", "Show log"),
        ("log", "assemblies/shop/log", "GET /"),
        ("graphs", "assemblies/shop/graphs", "Memory"),
        ("policies", "assemblies/shop/policies", "Heals web"),
        ("replay", "assemblies/shop/policies", "Nothing was changed", "Add scaling…", "Replay"),
        ("releases", "assemblies/shop/history", "3 → 4", "What changed"),
        ("events", "assemblies/shop/history?show=everything", "admin@localhost"),
        ("update", "assemblies/shop/update", "A valid"),
        ("launch", "launch", "What will happen", "Try an example", "Show plan"),
        ("cluster", "cluster", "If a machine is lost"),
        ("incidents", "incidents", "No channels"),
        ("nodes", "nodes", "3 of 3 up"),
        ("node", "nodes/n1", "Why here"),
        ("search", "logs?text=connection*", "the newest first"),
        ("around", "logs?text=connection*", "shop.db.0 on", "shop.db.0"),
        ("data", "data", "shop.db.0:data"),
        ("catalogue", "catalogue", "Three web servers"),
        ("history", "history", "shop"),
        ("audit", "audit", "research"),
        ("requests", "requests", "launch shop"),
        ("people", "people", "Ada Lovelace"),
        ("add-person", "people", "A viewer reads", "Add a person…"),
        ("organisation", "organisations/research", "ada@example.org"),
        ("account", "account", "SHA256:"),
        ("unknown", "%", "leads nowhere"),
    ]:
        page.go(f"#/{address}")
        page.press(*buttons)
        page.see(words)
        yield name
        if page.count("dialog"):
            page.confirm("Cancel" if page.count("dialog .main") else "Close")
    page.go("#/launch")
    page.fill("File", SHOP.replace("count: 3", "count: three"))
    page.see("Line 11")
    yield "mistake"
    page.go("#/account")
    page.press("Log out")
    page.see("No password?")
    yield "login"


def faults_of_views(page: Browser, views: Iterator[str]) -> dict[str, list[str]]:
    """Looks at each view of a tour for errors, for barriers in both schemes, and for parts that are wider than a phone."""
    page.errors()
    faults = {}
    for view in views:
        found = page.errors(failed_calls=view != "login") + page.barriers()
        page.prefer("dark")
        found += page.barriers(only="color-contrast")
        page.prefer("light")
        page.resize(*NARROW)
        boxes = "html, dialog, .sheet:not(.scrolling)"
        if page.run("return [...document.querySelectorAll(arguments[0])].some(e => e.scrollWidth > e.clientWidth)", boxes):
            found.append("too wide for a phone")
        page.resize(*WIDE)
        faults |= {view: found} if found else {}
    return faults
