"""Runs a real cluster under faults that are drawn from a seed, and judges what its clients saw: see docs/contributing/chaos.md.

    run.py ── rounds.py ─┬─ schedule.py, faults.py, repairs.py,  what goes wrong, and when
                         │  fleet.py
                         ├─ testbed.py, machines.py, disks.py,   the hosts and their programs
                         │  secure.py
                         ├─ clients.py, lists.py, launches.py    the work that goes on meanwhile
                         ├─ checks.py, leadership.py             what must hold
                         └─ timeline.py, page.py                 the report

This file reads the options and encloses the run in namespaces, so that no process, mount or link outlives it.
"""

import argparse
import asyncio
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/EndToEnd"))
os.environ.setdefault("GRPC_VERBOSITY", "NONE")
os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")

import page
from harness import ROOT, in_venv
from hosts import HostsImpossible
from machines import PROGRAMS, SITE
from rounds import Run
from schedule import FAULTS, plan
from secure import SecureTestbed
from testbed import Testbed

ENCLOSURE = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
# The first process of a namespace must collect orphans, such as guards. A shell that waits does that.
INIT = ["sh", "-c", 'trap : INT; "$@"; exit $?', "chaos"]


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Runs a real cluster under faults, and judges what its clients saw. Needs root.")
    add = parser.add_argument
    add("--minutes", type=float, default=5, help="begin no round after this time (5)")
    add("--rounds", type=int, help="run so many rounds, however long they take")
    add("--seed", type=int, default=random.randrange(1 << 32), help="draws the faults and the calls (a new one)")
    add("--members", type=int, choices=(3, 5, 7), default=3, help="voters (3)")
    add("--target", choices=("gulpd", "etcd"), default="gulpd", help="the store under test (gulpd)")
    add("--faults", type=lambda text: text.split(","), metavar="LIST", help=f"some of {', '.join(FAULTS)} (all that the target allows)")
    add("--together", type=int, choices=(1, 2, 3, 4), help="faults at a time (1 to 3, drawn for each round)")
    add("--secure", action="store_true", help="found the cluster by a secure URL, with its agents as workers")
    add("--proxies", type=int, choices=(0, 1, 2), default=1, help="hosts with a grpc-proxy (1)")
    add("--patience", type=float, default=120, metavar="SECONDS", help="how long each step of healing may take (120)")
    add("--programs", type=Path, default=(ROOT / ".build/release").resolve(), metavar="FOLDER", help="gulp's programs (.build/release)")
    add("--member-program", type=Path, metavar="FILE", help="another build of the target, for the members alone")
    add("--out", type=Path, metavar="FOLDER", help="a new folder for the page, the logs and the evidence (below chaos-out)")
    add("--may-skip", action="store_true", help="end with 0 on a machine that makes no namespaces, unless CI=true")
    add("--enclosed", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    for name in ("minutes", "rounds", "patience"):
        if (value := getattr(options, name)) is not None and not value > 0:
            parser.error(f"--{name} must be more than 0")
    if options.secure and options.target != "gulpd":
        parser.error("--secure needs --target gulpd")
    allowed = [name for name, fault in FAULTS.items() if options.target == "gulpd" or not fault.needs_gulpd]
    options.faults = options.faults or [name for name in allowed if options.target == "gulpd" or not FAULTS[name].breaks_etcd]
    if unknown := [name for name in options.faults if name not in allowed]:
        parser.error(f"--faults: {options.target} has no fault '{unknown[0]}'; choose from {','.join(allowed)}")
    for path in programs(options).values():
        if not shutil.which(path.absolute()):
            parser.error(f"there is no program {path}; run `make release`, or check --programs and --member-program")
    name = f"{time.strftime('%Y%m%d-%H%M%S')}-{options.target}-{options.members}-{options.seed}"
    options.out = options.out or ROOT / "chaos-out" / name
    if options.out.exists():
        parser.error(f"--out: {options.out} exists; name a new folder")
    return options


def programs(options: argparse.Namespace) -> dict[str, Path]:
    """The programs of a run, by their parts in it. Our programs are one file, which goes by etcd's names too."""
    found = {name: options.programs / name for name in ("gulpd", "gulp-guard", "megamd", "megam", "gulpctl", "judge-history")}
    is_etcd = options.target == "etcd"
    found["etcdctl"] = Path(in_venv("etcdctl"))
    found["etcdutl"] = Path(in_venv("etcdutl")) if is_etcd else options.programs / "gulpctl"
    found["etcd-proxy"] = Path(in_venv("etcd")) if is_etcd else found["gulpd"]
    found["etcd-member"] = options.member_program or found["etcd-proxy"]
    return found


def enclose() -> int:
    """Runs this program again in namespaces of its own, and returns its exit status."""
    is_root = os.geteuid() == 0
    if not is_root and not shutil.which("sudo"):
        raise HostsImpossible("neither root nor sudo is at hand")
    command = ENCLOSURE if is_root else ["sudo", "--preserve-env=PLANTED", *ENCLOSURE]
    trial = subprocess.run([*command, "true"], capture_output=True, text=True)
    if trial.returncode:
        raise HostsImpossible(trial.stderr.strip())
    # Ctrl-C reaches the enclosed run too, which then prints its page.
    signal.signal(signal.SIGINT, lambda *_: None)
    # A web proxy of the environment cannot be reached from the hosts.
    environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    return subprocess.run([*command, *INIT, sys.executable, "-B", "-u", *sys.argv, "--enclosed"], env=environment).returncode


def furnish(options: argparse.Namespace) -> None:
    """Shows the run's folder and programs where an ordinary user reaches them. The copies also outlast a new build."""
    os.umask(0o022)
    subprocess.run(["mount", "-t", "tmpfs", "chaos", SITE.parent], check=True)
    for folder in (options.out, SITE, PROGRAMS):
        folder.mkdir(parents=True)
    subprocess.run(["mount", "--bind", options.out, SITE], check=True)
    copies: dict[Path, Path] = {}
    for name, path in programs(options).items():
        if path in copies:
            os.link(copies[path], PROGRAMS / name)
        else:
            copies[path] = shutil.copyfile(path, PROGRAMS / name)
            copies[path].chmod(0o755)


def run_enclosed(options: argparse.Namespace) -> int:
    furnish(options)
    title = f"chaos on {options.members} {'secure ' * options.secure}members of {options.target}, seed {options.seed}"
    print(f"{title}, in {options.out}")
    # This outlasts a sickness, which counts as death.
    flags = ["--autopilot-dead-after", "30s"] if "dead-voter" in options.faults else []
    bed = (SecureTestbed if options.secure else Testbed)(options.members, options.proxies, options.target == "etcd", options.patience, flags)
    run = Run(bed, options.seed)
    status = 0
    try:
        asyncio.run(run.play(plan(options.seed, options.faults, options.together), options.rounds, options.minutes))
    except KeyboardInterrupt:
        print("interrupted: the last round is not judged")
        status = 128 + signal.SIGINT
    timeline = bed.close()
    (SITE / "page.svg").write_text(page.picture(title, timeline))
    (SITE / "page.txt").write_text(summary := page.summary(title, timeline))
    print(f"\n{summary}\npicture: {options.out / 'page.svg'}")
    print(f"{timeline.rounds} passed, {int(bool(timeline.findings))} failed")
    return 1 if timeline.findings else status


def main() -> int:
    options = read_options()
    try:
        return run_enclosed(options) if options.enclosed else enclose()
    except HostsImpossible as error:
        print(f"chaos needs root and network namespaces, and this machine refuses them: {error}")
        print("0 passed, 0 failed, 1 skipped")
        return 0 if options.may_skip and os.environ.get("CI") != "true" else 2


if __name__ == "__main__":
    sys.exit(main())
