"""Each command of megam has a place on the page, or a reason why it has none. So does each kind of advice."""

import json
import re
import subprocess
from typing import Any

import pytest
from harness import ROOT, clean_environment
from launch_harness import Programs

pytestmark = pytest.mark.gulpd_only("megam is gulp's")

FILES = ROOT / "Sources/WebUI/Files"

#: For each file of the page, the commands whose work it does, with the label or the call that shows it.
PLACES = {
    "deployments/proposal.js": {"deploy, up, launch": '"Launch"', "update": '"Update"', "plan": '"Show plan"'},
    "applications/history.js": {"deployments list": 'getList("deployments"', "events": "/timeline", "history": "/history"},
    "deployments/deployment.js": {"deployments show": '"Deployment log"', "deployments cancel": "Cancel deployment…"},
    "git/source.js": {
        "git list": 'head("Repositories"', "git show": "sourceView", "git set": "Change source…", "git deploy": "Deploy again…",
        "git look": "Look now", "git hook": "Webhook…", "git remove": "Disconnect…",
    },
    "git/previews.js": {
        "preview list": 'section("Previews"', "preview remove": "`preview ${each.key}`", "preview on, preview off": "Preview each pull request",
        "preview set": "Set up previews…", "preview env list": "Variables of previews", "preview env set": "Set a variable…",
        "preview env unset": "The variable is removed.", "preview password": "Show the password",
        "preview env import": "Import for previews…",
    },
    "parts/source.js": {"check": '"POST", "check"'},
    "parts/troubles.js": {"why": "What needs you"},
    "parts/advice.js": {"store reclaim": "Reclaim space…"},
    "variables/variables.js": {"env list": "settings/", "env set": "Add a variable…", "env unset": "Remove…", "env import": "Import .env…"},
    "applications/overview.js": {"list": 'head("Applications"'},
    "assembly/requests.js": {"routes log": "/routes/log"},
    "views/cluster.js": {"builder show": 'section("Builder"', "builder renew": "Renew the builder…"},
    "assembly/assembly.js": {"show": "assemblies/", "open": "webLink(address)"},
    "assembly/status.js": {"ps": 'section("Instances"'},
    "assembly/actions.js": {
        "stop": "Stop…", "start": '"Start"', "restart": "Restart…", "scale": "Scale…", "rollback": "Roll back…", "destroy": "Destroy…",
    },
    "assembly/instances.js": {"move": "Move…"},
    "assembly/log.js": {"logs": "/logs/stream"},
    "assembly/policies.js": {"policy list": 'section("Policies"', "policy set": "Edit as text", "policy rm": "Remove…", "policy test": "Replay"},
    "assembly/schedules.js": {"schedules": "Run now"},
    "assembly/workflows.js": {"workflow": "Run…"},
    "assembly/backups.js": {
        "backups list": 'section("Backups"', "backups run": '"Back up"', "backups restore": "Restore…", "volumes cancel": "Give up a restore…",
    },
    "assembly/drills.js": {"backups drill": "Drill now…", "deployments rehearse": "Rehearse each deployment"},
    "console/console.js": {"exec": "new Command", "run": "oneOff"},
    "views/search.js": {"search": 'head("Logs"'},
    "views/history.js": {"requests": '"Requests"', "audit": "Who did what"},
    "views/data.js": {
        "volumes list": 'section("Volumes"', "volumes rm": "Delete…", "volumes export": '"Export"', "volumes import": "Import…",
        "queues": 'section("Queues"',
    },
    "views/secrets.js": {"secrets list": 'section("Secrets"', "secrets set": "Set a secret…", "secrets rm": "Remove…"},
    "views/registries.js": {"registries list": 'getList("registries"', "registries add": "Add a login…", "registries rm": "Remove…"},
    "views/offsite.js": {
        "offsite show": 'get("offsite"', "offsite set": "Set a bucket…", "offsite run": "Back up now", "offsite rm": "Remove the bucket…",
        "offsite automatic": "Switch automatic backups", "offsite key": "Show the recovery key", "offsite drills": "Set drills…",
    },
    "views/catalogue.js": {
        "catalogue list": 'head("Catalogue"', "catalogue add": '"POST", "catalogue"', "catalogue launch, catalogue get": "Launch…",
        "catalogue rm": "Remove…", "catalogue update": "Update an application…",
    },
    "views/doors.js": {
        "routes list": 'section("Routes"', "routes add": "Add a route…", "routes remove": "Remove…", "routes release": "Release…",
        "certificates list": 'section("Certificates"', "certificates add": "Add your own…", "certificates rm": "certificates/",
        "certificates renew": '"Renew"', "certificates authority": "Download the authority", "certificates acme show": 'section("ACME"',
        "certificates acme set": "Choose a service…", "certificates acme rm": "Stop using…",
    },
    "views/domain.js": {"domain show": 'section("Domain"', "domain set": "Change the domain…"},
    "views/nodes.js": {
        "nodes list": 'head("Nodes"', "nodes add": "Add a server…", "nodes retire": "Retire…", "nodes forget": "Forget…",
        "nodes adopt": "Adopt…", "drain": "Drain…",
    },
    "views/usage.js": {"top": 'get("top"'},
    "views/rollout.js": {"upgrade": "Upgrade…", "nodes reboot": "Reboot…"},
    "incidents/status.js": {"status": 'get("status"', "what-if lose": "If it was lost now"},
    "incidents/incidents.js": {"incidents list": 'head("Incidents"', "incidents show": "incidentView", "incidents silence": "Silence…"},
    "incidents/channels.js": {"notify list": 'section("Channels"', "notify add": "Add a channel…", "notify test": '"Test"', "notify rm": "Remove…"},
    "machines/clouds.js": {
        "clouds list": '"clouds"', "clouds add": "Add a cloud…", "clouds kinds": "cloud-kinds", "clouds check": '"Check"', "clouds rm": "Remove…",
    },
    "machines/pools.js": {"pools list": "poolsView", "pools show": "poolView", "pools set": "Add a pool…", "pools rm": "Remove…"},
    "machines/machines.js": {"machines list": "machinesView", "machines show": "machineView", "machines rm": "Delete…", "machines adopt": '"Adopt"'},
    "machines/clusters.js": {
        "clusters list": "clustersView", "clusters create": "Create a cluster…", "clusters login": "Log in…", "clusters destroy": "Destroy…",
    },
    "accounts/login.js": {"login": '"Log in"', "people password": "Set a password…"},
    "accounts/second-factor.js": {
        "totp show": 'section("Second factor"', "totp add": "Set up a second factor…", "totp codes": "New recovery codes…",
        "totp rm": "Remove second factor…", "totp reset": "Reset second factor…",
    },
    "accounts/sessions.js": {"sessions list": 'section("Sessions"', "sessions rm": "End all…"},
    "accounts/sign-on.js": {
        "sign-on show": 'head("Sign-on"', "sign-on set": "Set the provider…", "sign-on rm": "Remove…", "sign-on policy": "Change the rules…",
    },
    "accounts/provider.js": {"sign-on disconnect": "Disconnect…"},
    "accounts/people.js": {
        "people list": 'section("Everybody"', "people invite": "Add a person…", "people set": "Edit…", "people rm": "Delete…",
        "people link": "New login link", "logout": "Log out", "whoami": "personView",
    },
    "accounts/organisations.js": {
        "organisations list": 'section("Organisations"', "organisations add": "New organisation…", "organisations rm": "Delete…",
        "organisations show": 'section("Quota"', "organisations set-quota": "Set quota…", "organisations grant": "Grant…",
        "organisations revoke": "Revoke…", "organisations members": "/members", "organisations set-member": "Add a member…",
        "organisations rm-member": "Remove…", "ssh-keys authorized": "Download SSH keys",
    },
    "accounts/keys.js": {
        "keys list": "Keys for programs", "keys add": "New key…", "keys rm": "Revoke…", "ssh-keys list": 'section("SSH keys"',
        "ssh-keys add": "Add SSH key…", "ssh-keys rm": "Remove…",
    },
}  # fmt: skip

#: The commands that the page lacks, each with its reason.
LACKING = {
    "forward": "a browser cannot listen at a local port",
    "clusters ssh": "a browser has no SSH",
    "clusters find, clusters recover": "they give this computer the files of a cluster, which the page does not need",
    "clusters restore": "it is for a lost cluster, which serves no page",
    "clusters inside, clusters restic": "megam runs them on a voter, and no person does",
    "doctor": "it tries DNS, ports and certificates from this computer, which a browser cannot; the page shows the incidents of the cluster's own probes",
    "convert": "it writes a file for a repository; the page deploys a compose file as it is",
    "preview deploy": "it is for a CI's checkout; the page switches on the previews of pull requests",
    "network show, network private, network walls": "a created cluster has both on; switching them is a step in converting a cluster that was installed by hand",
    "store join-url": "Add a server makes a line that holds such a URL",
    "store authority": "it prints a command for megam login",
    "store rotate-authority, store rotate-sealing-key": "they follow a theft, with steps on the machines; a new authority would also end the browser's trust",
}

#: The advice that has no button, because it is a step on a machine or elsewhere, or needs only time, or its incident has the button.
WITHOUT_BUTTON = """
    other wait read-agent-log read-program-log advertise-address start-engine open-tunnel-port open-container-port change-filter enable-forwarding
    reload-engine-rules check-firewalls check-resolver restart-door restart-container-engine restart-agent admit-node label-nodes add-container-engine
    note-loss
"""


def leaves(command: dict[str, Any]) -> list[str]:
    """Returns the full names of the commands below one, given swift-argument-parser's description of it."""
    below = [each for each in command.get("subcommands", []) if each["commandName"] != "help"]
    return [name for each in below for name in leaves(each)] or [" ".join([*command["superCommands"][1:], command["commandName"]])]


def test_each_command_has_a_place_on_the_page_or_a_reason(programs: Programs) -> None:
    described = subprocess.check_output([programs.megam, "--experimental-dump-help"], timeout=120, env=clean_environment())
    listed = [name for table in (*PLACES.values(), LACKING) for names in table for name in names.split(", ")]
    assert sorted(leaves(json.loads(described)["command"])) == sorted(listed), "list each command once, in PLACES or in LACKING"


def test_each_place_is_on_the_page() -> None:
    gone = [f"{names}: {file} lacks {sign}" for file, signs in PLACES.items() for names, sign in signs.items() if sign not in (FILES / file).read_text()]
    assert gone == []


def test_each_kind_of_advice_has_a_button_unless_the_page_cannot_act() -> None:
    swift = (ROOT / "Sources/DataModel/LaunchRecords/Causes/NextStep.swift").read_text().partition("public init(from")[0]
    cases = [case for line in re.findall(r"(?m)^ +case (.+)", swift) for case in line.split(", ")]
    actions = [case.rpartition("= ")[2].strip('"') for case in cases]
    tables = "".join(re.findall(r"(?ms)^const (?:sufficient|leading) = \{(.*?)^\};", (FILES / "parts/advice.js").read_text()))
    offered = re.findall(r'(?m)^  "?([a-z-]+)"?[:,]', tables) + " ".join(re.findall(r'each\("([^"]+)"', tables)).split()
    assert sorted(actions) == sorted([*offered, *WITHOUT_BUTTON.split()])
