#!/usr/bin/env python3
"""Runs a tier of the tests, for `make check` and the targets that begin with `make test`, or the build of `make run`.

plan.py lists the parts of each. Their logs go to .build/logs.
"""

import argparse
import os
import random
import signal
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace

from lanes import Tier
from outcomes import Outcome, is_ci
from parts import ROOT, Run
from passes import Candidate, Passes, version_of
from plan import BUILD_FOR_RUN, CHECK, GATE, GATE_SEED, SEED_VARIABLES, SHARDS, Shard
from report import closing, explanation
from screen import SCREEN
from shard_paths import shards_due_after

LOGS = ROOT / ".build/logs"
# The tiers with fixed seeds, and their targets in the Makefile.
FIXED_TIERS = {"check": (CHECK, "check"), "basic": (GATE["basic"], "test"), "system": (GATE["system"], "test-system")}
# A shard that takes this many times its minutes is not just on a slow machine.
SLOWEST_PACE = 1.5
# These leave tests out, or replace a program under test.
ALTERING_VARIABLES = {"PYTEST_ADDOPTS", "GULP_FAULTS", "GULP_STRIKES", "GULP_PROBES", "GULP_SERVER", "GULP_SERVER_KIND", "GULPD", "GULPCTL", "MEGAMD", "MEGAM"}


def shard_name(text: str) -> str:
    """Reads a shard's name or number."""
    numbered = {str(number): name for number, name in enumerate(SHARDS, 1)}
    if text in SHARDS or text in numbered:
        return numbered.get(text, text)
    raise argparse.ArgumentTypeError(f"there is no shard {text!r}; set SHARD to one of {', '.join(map(' '.join, numbered.items()))}")


def only(tier: Tier, names: Sequence[str], test: str = "") -> Tier:
    """The named parts of a tier, with the builds that they need. With `test`, they run only that one."""
    known = {part.name: part for part in tier.all_parts}
    if unknown := [name for name in names if name not in known]:
        sys.exit(f"there is no part {unknown[0]!r}; set PART to some of {', '.join(known)}")
    if whole := [name for name in names if test and not known[name].single]:
        sys.exit(f"the part {whole[0]} has no single tests; leave ONLY out")
    needed = [part for part in known.values() if any(known[name].needs == part.name for name in names)]
    before = list(dict.fromkeys([*tier.before, *needed]))
    return Tier(before, [known[name].only(test) if test else known[name] for name in names if known[name] not in before])


def failing_if_cut_off(outcomes: Sequence[Outcome]) -> list[Outcome]:
    """Counts each part that did not reach its end as a failure."""
    return [
        replace(outcome, failed=outcome.failed or 1, failures=[*outcome.failures, "the time was over before its end"])
        if outcome.is_cut_off else outcome
        for outcome in outcomes]  # fmt: skip


def seeds(default: str) -> dict[str, str]:
    """The variables that give the tests their seed. GULP_SEED replaces the default."""
    return dict.fromkeys(SEED_VARIABLES, os.environ.get("GULP_SEED") or default)


def run_gate(tier: Tier, target: str, deadline: float | None = None) -> list[Outcome]:
    """Runs `make check` or a half of the gate, with a fixed seed. It passes only if every part has run to its end."""
    variables = seeds(GATE_SEED)
    own_seed = "" if variables["GULP_SEED"] == GATE_SEED else f"GULP_SEED={variables['GULP_SEED']} "
    return failing_if_cut_off(tier.run(Run(f"{own_seed}make {target}", LOGS / target, deadline, variables)))


def run_shard(name: str, shard: Tier, deadline: float | None = None, passes: Passes | None = None) -> list[Outcome]:
    """Runs a shard with a new seed, and notes it in `passes` if all of it has passed on committed files."""
    commit = passes.tested_commit() if passes else None
    variables = seeds(str(random.randrange(2, 1 << 31)))
    command = f"GULP_SEED={variables['GULP_SEED']} make test-long SHARD={name}"
    outcomes = shard.run(Run(command, LOGS / "test-long" / name, deadline, variables, prefix=f"{name}: "))
    if passes and not any(outcome.failed or outcome.is_cut_off for outcome in outcomes):
        if any(outcome.skipped for outcome in outcomes):
            SCREEN.say(f"{name} is not noted as passed, because tests were skipped")
        elif not commit or passes.tested_commit() != commit:
            SCREEN.say(f"{name} is not noted as passed, because files were uncommitted or changed meanwhile; commit before you run it")
        else:
            passes.note(name, commit)
            SCREEN.say(f"{name} has passed at {commit}; commit {os.path.relpath(passes.file)}")
    return outcomes


def run_shards(shards: Mapping[str, Shard], deadline: float | None, passes: Passes | None) -> list[Outcome]:
    """Runs those that fit before the deadline, and names the others. One that is cut off fails if it had so much time that it must hang."""
    outcomes, left = [], []
    for name, shard in shards.items():
        minutes = float("inf") if deadline is None else (deadline - time.monotonic()) / 60
        if minutes < shard.minutes:
            left.append(name)
            continue
        ran = run_shard(name, shard, deadline, passes)
        outcomes += failing_if_cut_off(ran) if minutes >= shard.minutes * SLOWEST_PACE else ran
    if left:
        SCREEN.say(f"These shards are due, and did not fit into the time: make test-long SHARD='{' '.join(left)}'")
    return outcomes


def name_candidate(passes: Passes) -> int:
    commit = passes.tested_commit()
    if not commit:
        sys.exit("a release candidate is a commit; commit your changes first")
    passes.name_candidate(Candidate(version_of(passes.root), commit))
    SCREEN.say(f"{commit} is the candidate of {version_of(passes.root)}, so every shard is due; run make test-long, and commit {os.path.relpath(passes.file)}")
    return 0


def build_for_run() -> int:
    outcomes = BUILD_FOR_RUN.run(Run("make run", LOGS / "run"))
    if outcomes[-1].failed:
        SCREEN.say(*explanation(replace(outcomes[-1], command="make run")))
    return 1 if outcomes[-1].failed else 0


def conclude(outcomes: Sequence[Outcome], seconds: float) -> int:
    """Prints the end of the run, and returns its status. A build server keeps only the output, so there it has the logs of failed parts."""
    for log in (outcome.log for outcome in outcomes if outcome.failed and outcome.log and is_ci()):
        SCREEN.say("", f"== {os.path.relpath(log)}", log.read_text())
    SCREEN.say(*closing(outcomes, seconds))
    return 1 if any(outcome.failed for outcome in outcomes) else 0


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tier", choices=[*FIXED_TIERS, "long", "due", "candidate", "build"])
    parser.add_argument("--shard", type=shard_name, action="append", help="for long: a name or a number; all shards without")
    parser.add_argument("--part", action="append", help="run only this part")
    parser.add_argument("--only", default="", metavar="TEST", help="run only this test of the part")
    parser.add_argument("--within", type=float, metavar="MINUTES", help="end after this time")
    asked = parser.parse_args()
    if asked.shard and asked.tier != "long":
        parser.error("SHARD goes with make test-long")
    if asked.tier in ("long", "due") and asked.part and not asked.shard:
        parser.error("PART needs a SHARD")
    if asked.only and not asked.part:
        parser.error("ONLY needs a PART, except with make test")
    return asked


def main() -> int:
    """Returns 1 when anything failed."""
    asked, start = arguments(), time.monotonic()
    deadline = None if asked.within is None else start + 60 * asked.within
    passes = Passes(ROOT, SHARDS, shards_due_after)
    if asked.tier == "build":
        return build_for_run()
    if asked.tier == "candidate":
        return name_candidate(passes)
    if asked.tier in FIXED_TIERS:
        tier, target = FIXED_TIERS[asked.tier]
        outcomes = run_gate(only(tier, asked.part, asked.only) if asked.part else tier, target, deadline)
    elif asked.part:
        outcomes = [outcome for name in asked.shard for outcome in run_shard(name, only(SHARDS[name], asked.part, asked.only), deadline)]
    else:
        names = [name for name in passes.due() if not SHARDS[name].is_manual] if asked.tier == "due" else asked.shard or SHARDS
        if altering := sorted(ALTERING_VARIABLES & os.environ.keys()):
            SCREEN.say(f"No pass will be noted, because {altering[0]} is set.")
        may_note = not is_ci() and not altering
        outcomes = run_shards({name: SHARDS[name] for name in names}, deadline, passes if may_note else None)
        if not outcomes:
            SCREEN.say("No shard has run." if names else "No shard is due.")
            return 0
    return conclude(outcomes, time.monotonic() - start)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        SCREEN.say("", f"Interrupted; the logs are in {os.path.relpath(LOGS)}")
        sys.exit(128 + signal.SIGINT)
