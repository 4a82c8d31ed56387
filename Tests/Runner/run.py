#!/usr/bin/env python3
"""Runs a tier of the tests, for `make check` and the targets that begin with `make test`. plan.py lists the parts of each."""

import argparse
import os
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace

from lanes import Tier, closing
from parts import ROOT, Outcome, is_ci
from passes import Passes
from plan import CHECK, FIXED_SEEDS, GATE, SHARDS, Shard
from shard_paths import paths_by_shard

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


def only(tier: Tier, names: Sequence[str]) -> Tier:
    """The named parts of a tier, with the builds that they need."""
    known = {part.name: part for part in tier.all_parts}
    if unknown := [name for name in names if name not in known]:
        sys.exit(f"there is no part {unknown[0]!r}; set PART to some of {', '.join(known)}")
    needed = [part for part in known.values() if any(known[name].needs == part.name for name in names)]
    before = list(dict.fromkeys([*tier.before, *needed]))
    return Tier(before, [known[name] for name in names if known[name] not in before])


def failing_if_cut_off(outcomes: Sequence[Outcome]) -> list[Outcome]:
    """Counts each part that did not reach its end as a failure."""
    return [
        replace(outcome, failed=outcome.failed or 1, failures=[*outcome.failures, "the time was over before its end"])
        if outcome.is_cut_off else outcome
        for outcome in outcomes]  # fmt: skip


def run_gate(tier: Tier, deadline: float | None = None) -> list[Outcome]:
    """Runs `make check` or a half of the gate, with fixed seeds. It passes only if every part has run to its end."""
    for name, seed in FIXED_SEEDS.items():
        os.environ.setdefault(name, seed)
    return failing_if_cut_off(tier.run(deadline))


def run_shard(name: str, shard: Tier, deadline: float | None = None, passes: Passes | None = None) -> list[Outcome]:
    """Runs a shard, and notes it in `passes` if all of it has passed on committed files."""
    print(f"==== shard {name}", flush=True)
    commit = passes.tested_commit() if passes else None
    outcomes = [replace(outcome, name=f"{name}: {outcome.name}") for outcome in shard.run(deadline)]
    if passes and not any(outcome.failed or outcome.is_cut_off for outcome in outcomes):
        if any(outcome.skipped for outcome in outcomes):
            print(f"{name} is not noted as passed, because tests were skipped")
        elif not commit or passes.tested_commit() != commit:
            print(f"{name} is not noted as passed, because files were uncommitted or changed meanwhile; commit before you run it")
        else:
            passes.note(name, commit)
            print(f"{name} has passed at {commit}; commit {passes.file}")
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
        print(f"These shards are due, and did not fit into the time: make test-long SHARD='{' '.join(left)}'")
    return outcomes


def main() -> int:
    """Returns 1 when anything failed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tier", choices=["check", *GATE, "long", "due"])
    parser.add_argument("--shard", type=shard_name, action="append", help="for long: a name or a number; all shards without")
    parser.add_argument("--part", action="append", help="run only this part")
    parser.add_argument("--within", type=float, metavar="MINUTES", help="end after this time")
    asked = parser.parse_args()
    if asked.shard and asked.tier != "long":
        parser.error("SHARD goes with make test-long")
    if asked.tier in ("long", "due") and asked.part and not asked.shard:
        parser.error("PART needs a SHARD")

    start = time.monotonic()
    deadline = None if asked.within is None else start + 60 * asked.within
    if tier := {"check": CHECK, **GATE}.get(asked.tier):
        outcomes = run_gate(only(tier, asked.part) if asked.part else tier, deadline)
    elif asked.part:
        outcomes = [outcome for name in asked.shard for outcome in run_shard(name, only(SHARDS[name], asked.part), deadline)]
    else:
        passes = Passes(ROOT, paths_by_shard())
        names = [name for name in passes.due() if not SHARDS[name].is_manual] if asked.tier == "due" else asked.shard or SHARDS
        if altering := sorted(ALTERING_VARIABLES & os.environ.keys()):
            print(f"No pass will be noted, because {altering[0]} is set.")
        may_note = not is_ci() and not altering
        outcomes = run_shards({name: SHARDS[name] for name in names}, deadline, passes if may_note else None)
        if not outcomes:
            print("No shard has run." if names else "No shard is due.")
            return 0
    print(*closing(outcomes, time.monotonic() - start), sep="\n")
    return 1 if any(outcome.failed for outcome in outcomes) else 0


if __name__ == "__main__":
    sys.exit(main())
