"""`megam check` on files, folders and archives. The grammar itself is tested in Tests/Unit/FileFormats/FileFormatsTests/TOSCA."""

import csv
import json
import os
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
from harness import ROOT
from launch_harness import Programs
from shared_data import shared_data

pytestmark = pytest.mark.basic

VERSION = "tosca_definitions_version: tosca_simple_yaml_1_3\n"
Check = Callable[..., dict]


@pytest.fixture
def check(programs: Programs, tmp_path: Path) -> Check:
    """Gives the document of `megam check`, run in the test's folder."""

    def run(*arguments: str | Path, text: str = "") -> dict:
        command = [programs.megam, "check", "-o", "json", *arguments]
        result = subprocess.run(command, cwd=tmp_path, input=text, capture_output=True, text=True, check=False)
        assert result.stdout, result.stderr
        document = json.loads(result.stdout)
        assert (result.returncode, document["valid"]) == ((2, False) if document["errors"] else (0, True))
        return document

    return run


def errors(document: dict) -> str:
    return "\n".join(error["message"] for error in document["errors"])


def test_real_templates_give_what_their_index_says(check: Check) -> None:
    folder = shared_data("tosca")
    rows = list(csv.DictReader((folder / "INDEX.tsv").read_text(encoding="utf-8").splitlines(), delimiter="\t"))
    assert len(rows) == 27
    for row in rows:
        name, found = row["file"], check(folder / row["file"])
        assert found["valid"] == row["verdict"].startswith("valid"), (name, errors(found))
        assert [each["name"] for each in found["inputs"] if each["missing"]] == row["required_inputs"].split(), name
        if row["verdict"] == "refuse":
            assert len(found["errors"]) == 1, "another language is not read beyond its version"
        elif row["node_templates"]:
            assert [len(found["nodes"]), len(found["relationships"])] == [int(row["node_templates"]), int(row["relationships"])], name


def test_the_example_of_the_manual(programs: Programs, check: Check, tmp_path: Path) -> None:
    page = (ROOT / "docs/standards/tosca.md").read_text(encoding="utf-8").split("## Check a file")[1].split("\n## ")[0]
    template = page.split("```yaml\n")[1].split("```")[0]

    def run(text: str) -> subprocess.CompletedProcess[str]:
        (tmp_path / "web.yaml").write_text(text)
        # A client of the store would refuse these endpoints.
        command = [programs.megam, "--endpoints", ",", "check", "web.yaml"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    wrong = run(template)
    assert (wrong.returncode, wrong.stdout, wrong.stderr.splitlines()) == (2, "", re.findall(r"    (megam: .*)", page))
    right = run(template.replace("sever", "server"))
    assert right.returncode == 0
    assert re.fullmatch(r"web.yaml is valid: 2 nodes, 1 relationship, 1 input, .*\na launch needs --input cores=VALUE\n", right.stdout)
    assert check("web.yaml", "--input", "cores=2")["inputs"] == [{"name": "cores", "type": "integer", "required": True, "missing": False}]
    assert "9 must be in the range [1,8]" in errors(check("web.yaml", "--input", "cores=9"))
    assert errors(check("-", text=template)).startswith("standard input:14:17:")


def test_a_csar_reads_the_same_however_it_is_packed(check: Check, tmp_path: Path) -> None:
    (tmp_path / "app/lib").mkdir(parents=True)
    (tmp_path / "app/main.yaml").write_text(VERSION + "imports: [lib/types.yaml]\n")
    (tmp_path / "app/lib/types.yaml").write_text("node_types:\n  T: {derived_from: Comptue}\n", encoding="utf-16")
    archives = [
        shutil.make_archive(str(tmp_path / "flat"), "zip", tmp_path / "app"),
        shutil.make_archive(str(tmp_path / "flat"), "gztar", tmp_path / "app"),
        shutil.make_archive(str(tmp_path / "wrapped"), "zip", tmp_path, "app"),
    ]
    for path in ["app", "app/main.yaml", *archives]:
        assert errors(check(path)).startswith(path.removesuffix("/main.yaml") + "/lib/types.yaml:2:21: node_types.T.derived_from:")


def test_a_packed_csar_imports_through_a_linked_folder(check: Check, tmp_path: Path) -> None:
    (tmp_path / "app/lib-2").mkdir(parents=True)
    (tmp_path / "app/lib").symlink_to("lib-2")
    (tmp_path / "app/main.yaml").write_text(VERSION + "imports: [lib/types.yaml]\ntopology_template: {node_templates: {a: {type: T}}}\n")
    (tmp_path / "app/lib-2/types.yaml").write_text("node_types: {T: {derived_from: Compute}}\n")
    assert check(shutil.make_archive(str(tmp_path / "app"), "tar", tmp_path / "app"))["nodes"] == [{"name": "a", "type": "T"}]


def test_files_that_cannot_be_read_are_errors(check: Check, tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "page.csar").write_text("<html>Not found</html>")
    assert "cannot be read as a CSAR" in errors(check("page.csar"))
    assert "No such file" in errors(check("gone.yaml"))
    assert "not a regular file" in errors(check("-", text=VERSION + "imports: [pipe]"))
    for broken in (VERSION + "a: [", "tosca_definitions_versoin: x"):
        assert check("-", text=broken)["form"] == "tosca"


def test_an_assembly_file_is_checked_without_its_required_inputs(check: Check, tmp_path: Path) -> None:
    (tmp_path / "site").mkdir()
    (tmp_path / "site/page").write_text("hello")
    text = """
        name: shop
        inputs: {many: , pause: , when: always}
        components:
          db: {command: [db], count: "${many}", ready-after: "${pause}", restart: "${when}"}
          web: {command: [web], files: site, depends-on: [db]}
    """
    found = check("-", text=text)
    assert (found["form"], found["errors"], found["warnings"]) == ("assembly", [], [])
    assert [each["name"] for each in found["inputs"] if each["missing"]] == ["many", "pause"]
    assert found["relationships"] == [{"source": "web", "requirement": "depends-on", "target": "db"}]
    assert "did you mean depends-on" in errors(check("-", text=text.replace("depends", "depneds")))
    assert "components.db.count" in errors(check("-", "--input", "many=few", text=text))
    assert "components.web.files" in errors(check("-", text=text.replace("site", "gone")))
    assert "needs the input when" in check("-", text=text.replace("always", ""))["warnings"][0]["text"]


@pytest.mark.parametrize(
    ("name", "culprit"),
    [
        ("substitution/substitution-mapping.yaml", "admin"),
        ("substitution-client/substitution-mapping-client.yaml", "loadbalancer"),
    ],
)
def test_a_valid_template_that_cannot_be_launched_passes_with_a_warning(check: Check, name: str, culprit: str) -> None:
    found = check(shared_data("tosca", name))
    assert found["valid"]
    assert any("a launch is refused" in each["text"] and culprit in each["text"] for each in found["warnings"]), found["warnings"]
