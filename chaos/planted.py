"""Plants the mistakes of `mistakes/` in a copy of the sources, and checks that chaos finds each for the right reason.

The files have the form that Tests/Planted/variant.py describes. All mistakes go into one debug build of gulpd, and the
environment variable PLANTED chooses one. The run that finds a mistake must find nothing without it.
"""

import argparse
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "Tests/Planted"))

from variant import Variant, VariantError, edited, edits_by_file, read_variants

COPY = ROOT / ".build-planted"
ROUNDS = 3
# The switch is private to the edited file, so the copy needs no other Package.swift.
SWITCH = """
private let isPlanted_{0} = getenv("PLANTED").map {{ String(cString: $0) }} == "{0}"
private func planted_{0}() -> Bool {{ isPlanted_{0} }}
"""


def read_mistakes() -> list[Variant]:
    return read_variants(ROOT / "chaos/mistakes")


def patched_files(mistakes: list[Variant]) -> dict[str, str]:
    """The new text of each file with a mistake. Raises VariantError if a mistake no longer fits the sources."""
    files = {}
    for file, edits in edits_by_file(mistakes).items():
        switches = "".join(SWITCH.format(name) for name in sorted({mistake.name for mistake, _ in edits}))
        files[file] = "import func Glibc.getenv\n" + edited((ROOT / file).read_text(), edits) + switches
    return files


def source_files(root: Path) -> set[str]:
    paths = [*root.glob("Package.*"), *root.glob("Sources/**/*"), *root.glob("Tests/**/*"), root / "cluster/build/link.cfg"]
    return {str(path.relative_to(root)) for path in paths if path.is_file()}


def build(mistakes: list[Variant]) -> Path:
    """Refreshes the copy and returns its gulpd. Unchanged files are not touched, and so not built again."""
    patched, files = patched_files(mistakes), source_files(ROOT)
    for file in source_files(COPY) - files:
        (COPY / file).unlink()
    for file in files:
        content, path = patched[file].encode() if file in patched else (ROOT / file).read_bytes(), COPY / file
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
    subprocess.run([os.environ.get("SWIFT", "swift"), "build", "-debug-info-format", "none", "--product", "gulpd"], cwd=COPY, check=True)
    return COPY / ".build/debug/gulpd"


def findings(options: list[str], planted: str) -> str:
    """The findings of a run; empty if there are none."""
    command = [sys.executable, ROOT / "chaos/run.py", "--rounds", str(ROUNDS), *options]
    done = subprocess.run(command, env=os.environ | {"PLANTED": planted}, capture_output=True, text=True)
    _, mark, rest = done.stdout.partition("FOUND")
    if done.returncode and not mark:
        sys.exit(f"chaos could not run:\n{done.stdout}{done.stderr}")
    return mark + rest


def check(mistake: Variant, common: list[str]) -> tuple[bool, str]:
    """Whether chaos finds the mistake, and the words for that."""
    for seed in range(1, mistake.seeds + 1):
        options = [*common, *mistake.options, "--seed", str(seed)]
        if not (found := findings(options, mistake.name)):
            continue
        if not (reason := mistake.pattern.search(found)):
            return False, f"seed {seed} fails, but not as `{mistake.pattern.pattern}`:\n{found}"
        if other := findings(options, ""):
            return False, f"seed {seed} fails without the mistake, too:\n{other}"
        return True, f"seed {seed}: {found[found.rindex('FOUND', 0, reason.start()) :].splitlines()[0]}"
    return False, f"none of {mistake.seeds} seeds shows it"


def main() -> int:
    mistakes = read_mistakes()
    parser = argparse.ArgumentParser(description="Checks that chaos finds deliberate mistakes. Other options go to run.py.")
    parser.add_argument("--only", action="append", choices=[mistake.name for mistake in mistakes], help="run this mistake alone")
    asked, common = parser.parse_known_args()
    common += ["--member-program", str(build(mistakes))]
    results = []
    for mistake in mistakes:
        if not asked.only or mistake.name in asked.only:
            is_caught, words = check(mistake, common)
            print(f"{'caught' if is_caught else 'FAILED'}  {mistake.name:<26} {words}", flush=True)
            results.append(is_caught)
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (VariantError, subprocess.CalledProcessError) as error:
        sys.exit(str(error))
