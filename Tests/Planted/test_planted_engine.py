"""The planners' copy is built only in its shard, so the gate checks that it has every module that it imports."""

import re

from planted_engine import FOLDERS, ROOT, sources


def test_each_module_imports_only_those_before_it() -> None:
    ours = {path.name for path in (ROOT / "Sources").rglob("*") if path.is_dir()}
    for index, (name, folder) in enumerate(FOLDERS.items()):
        texts = sources(folder).values()
        imported = {module for text in texts for module in re.findall(r"(?m)^(?:[@\w]+ )*import (\w+)$", text)}
        assert texts and imported & ours <= set(list(FOLDERS)[:index]), f"add what {name} imports to FOLDERS in planted_engine.py"
