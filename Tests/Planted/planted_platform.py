#!/usr/bin/env python3
"""Plants the mistakes of `platform/` in a copy of the package, and checks that the platform's simulator catches each.

`PLANTED=NAME .build/planted-platform/.build/release/simulate-platform --seed N --timeline` replays a seed afterwards.
"""

import argparse
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from planted import ROOT, BuildError, Simulator, check, refresh
from variant import Variant, VariantError, edited, edits_by_file, read_variants

COPY = ROOT / ".build/planted-platform"
PRODUCT = "simulate-platform"


def planted_files(variants: list[Variant]) -> dict[str, str]:
    """The texts of the files that the variants change. Each file asks by itself which is chosen, so no module gets a new import."""
    texts = {}
    for file, changes in edits_by_file(variants).items():
        choosers = [
            f'private func planted_{name}() -> Bool {{ getenv("PLANTED").map {{ strcmp($0, "{name}") == 0 }} ?? false }}\n'
            for name in sorted({variant.name for variant, _ in changes})]
        texts[file] = "import Glibc\n" + edited((ROOT / file).read_text(), changes) + "".join(choosers)
    return texts


def build(changed: dict[str, str]) -> Simulator:
    """Makes or refreshes the copy, and builds it as `make test` does. Its other files are links to the originals."""
    # A changed text must not be written through the link of an earlier run.
    for link in [*(COPY / "Sources").rglob("*"), *(COPY / "Tests").rglob("*")]:
        if link.is_symlink():
            link.unlink()
    refresh(COPY, changed)
    for folder in ["Sources", "Tests"]:
        for path in (ROOT / folder).rglob("*"):
            link = COPY / path.relative_to(ROOT)
            if path.is_file() and not link.exists():
                link.parent.mkdir(parents=True, exist_ok=True)
                link.symlink_to(path)
    subprocess.run(["cp", "--archive", "Package.swift", "Package.resolved", "cluster", "docs", COPY], cwd=ROOT, check=True)
    done = subprocess.run([COPY / "cluster/quick-swift", "build", "--product", PRODUCT], capture_output=True, text=True)
    if done.returncode:
        raise BuildError(f"the copy with the variants does not build:\n{done.stdout[-8000:]}{done.stderr}")
    return Simulator(COPY / ".build/release" / PRODUCT)


def main() -> int:
    parser = argparse.ArgumentParser(description="Checks that the platform's simulator catches deliberate mistakes.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="the variants to run; all without")
    asked = parser.parse_args()
    variants = read_variants(Path(__file__).parent / "platform")
    if unknown := set(asked.names) - {variant.name for variant in variants}:
        raise VariantError(f"no variant is named {', '.join(sorted(unknown))}")
    os.chdir(ROOT)
    simulator = build(planted_files(variants))
    chosen = [variant for variant in variants if not asked.names or variant.name in asked.names]
    passed = []
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for verdict in pool.map(lambda variant: check(simulator, variant, 1), chosen):
            print(verdict, flush=True)
            passed.append(verdict.passed)
    print(f"{passed.count(True)} passed, {passed.count(False)} failed")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (VariantError, BuildError) as error:
        sys.exit(str(error))
