"""Types the commands of a guide as they are written."""

import re
from pathlib import Path

from conftest import ROOT
from laptop import Laptop


class Guide:
    def __init__(self, laptop: Laptop, name: str, folder: Path, substitutes: dict[str, str]) -> None:
        self.laptop, self.folder, self.substitutes = laptop, folder, substitutes
        self.commands = "".join(re.findall(r"(?s)```sh\n(.*?)```", (ROOT / f"docs/guides/{name}.md").read_text()))

    def type(self, part: str) -> str:
        """Runs the only command that has this part after the substitutions, and returns its output."""
        text = self.commands
        for written, typed in self.substitutes.items():
            text = text.replace(written, typed)
        [command] = [line for line in text.splitlines() if part in line]
        done = self.laptop.type(command, self.folder)
        assert done.returncode == 0
        return done.stdout
