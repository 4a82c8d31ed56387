"""TOSCA templates whose operations are Ansible playbooks, and whose imports are mapped to folders."""

import json
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import Processes, Server
from launch_harness import Programs, Site, process_state, running_site
from live_folder import paths_in
from shared_data import shared_data
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it tests launches, which the store does not change")

TYPES = """
tosca_definitions_version: tosca_simple_yaml_1_3
node_types:
  App:
    derived_from: Root
    attributes: {seen: {type: map}, count: {type: integer}}
    interfaces:
      Standard:
        create:
          implementation: {primary: playbooks/create.yml, dependencies: [files/note.txt]}
          outputs: {number: [SELF, count]}
"""
CREATE = """
- hosts: all
  gather_facts: false
  tasks:
    - command: cat note.txt logo.txt
      register: files
    - debug: {msg: "the password is {{ password }}"}
    - set_stats:
        data:
          number: 2
          seen: {text: "{{ text }}", values: "{{ values }}", files: "{{ files.stdout }}", length: "{{ password | length }}"}
"""
TEXT = '{{ 6 * 7 }} {% raw %} "\\ ü😀\u2028\nend'
VALUES = [1, 1.5, True, None, "1", "yes", {"{{ key }}": "{{ value }}", "__ansible_vault": "x"}]
PASSWORD = 'correct "horse" ü'
URL = "https://types.example/v1"
#: xOpera 0.7.0 gives these outputs.
OPERA = {
    "opera-all-types": {
        "node_output_prop": "123",
        "node_output_attr": "my_custom_attribute_value",
        "relationship_output_prop": "rel_prop_test123",
        "relationship_output_attr": "This is a relationship attribute.",
    },
    "opera-attribute-mapping": {"student_id_list": '["student-1","student-4","student-6","student-3"]'},
    "opera-order": {},
    "opera-relationship-outputs": {
        "output_node_attribute": "Node attribute",
        "output_relationship_attribute": "Relationship attribute",
        "output_relationship_property": "Relationship property",
        "output_relationship_input": "Relationship input",
        "output_pre_configure_source_attribute": "This is pre configure source attribute",
        "output_pre_configure_target_attribute": "This is pre configure target attribute",
        "output_post_configure_source_attribute": "Relationship attribute",
        "output_post_configure_source_property_attribute": "Relationship property",
        "output_post_configure_source_input_attribute": "Relationship input",
        "output_post_configure_source_txt_file_attribute": "This is an example file content.",
        "output_post_configure_target_attribute": "This is post configure target attribute",
    },
}


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=30, engine_lease=5) as site:
        yield site


def write(folder: Path, files: dict[str, str | dict]) -> Path:
    """Returns the path of the first file. A dict is a template without its first line."""
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        head = {"tosca_definitions_version": "tosca_simple_yaml_1_3"}
        text = content if isinstance(content, str) else json.dumps(head | content, ensure_ascii=False).replace("\u2028", "\\u2028")
        (folder / name).write_text(text, "utf-8")
    return folder / next(iter(files))


def play(*tasks: dict) -> str:
    return json.dumps([{"hosts": "all", "gather_facts": False, "tasks": tasks}], indent=1)


@pytest.mark.long("features")
def test_a_playbook_from_a_mapped_import_gets_its_inputs_and_files_and_sets_attributes(site: Site) -> None:
    name = site.name("play")
    folder = site.processes.directory / name
    write(folder / "types", {"app.yaml": TYPES, "playbooks/create.yml": CREATE, "files/note.txt": "note "})
    inputs = {"text": TEXT, "values": VALUES, "password": {"get_input": "password"}}
    app = {"type": "App", "artifacts": {"logo": "images/logo.txt"}, "interfaces": {"Standard": {"inputs": inputs}}}
    topology = {
        "inputs": {"password": {"type": "string"}, "unused": {"type": "string", "default": "a"}},
        "node_templates": {"app": app},
        "outputs": {each: {"value": {"get_attribute": ["app", each]}} for each in ("seen", "count")},
    }
    path = write(folder / "own", {"t.yaml": {"imports": [f"{URL}/app.yaml"], "topology_template": topology}, "images/logo.txt": "logo"})
    mapped = f"--import-map={URL}={folder / 'types'}"
    assert f"--import-map {URL}=FOLDER" in site.megam("check", path, expect=2).err
    assert "refused" not in site.megam("check", path, mapped).err
    site.megam("launch", path, mapped, "--name", name, "--input", f"password={PASSWORD}", "--wait")

    outputs = site.megam("show", name, "-o", "json").json["outputs"]
    assert json.loads(outputs["seen"]) == {"text": TEXT, "values": VALUES, "files": "note logo", "length": str(len(PASSWORD))}
    assert outputs["count"] == "2"
    log = site.megam("logs", name).out
    assert "the password is (secret)" in log and "horse" not in log, log
    assert not paths_in(site.processes.directory, "**/.lifecycle/ansible")

    shutil.rmtree(folder)
    assert "inputs.unused" in site.megam("plan", name, "--input", "unused=b").out
    site.megam("destroy", name, "--wait")


def test_an_import_map_is_checked_and_keeps_to_its_folder(site: Site) -> None:
    folder = site.processes.directory / "maps"
    path = write(
        folder,
        {
            "t.yaml": {"repositories": {"hub": URL}, "imports": [{"file": "deep/a.yaml", "repository": "hub"}]},
            "types/deep/a.yaml": {"imports": ["../b.yaml"]},
            "types/b.yaml": {"node_types": {"B": {"derived_from": "Nothing"}}},
            "other/a.yaml": {},
        },
    )
    mapped = f"--import-map={URL}/={folder}/types"
    assert f"{folder}/types/b.yaml:1:" in site.megam("check", path, mapped, expect=2).err
    site.megam("check", path, mapped, f"--import-map={URL}/deep={folder}/other")
    assert "is remote" in site.megam("check", path, f"--import-map={URL}/de={folder}/other", expect=2).err
    assert "URL-PREFIX=FOLDER" in site.megam("check", path, "--import-map=types=.", expect=2).err
    assert "there is no folder" in site.megam("check", path, f"--import-map={URL}={folder}/gone", expect=2).err
    (folder / "types/b.yaml").unlink()
    (folder / "types/b.yaml").symlink_to("../other/a.yaml")
    assert "is a link that leaves" in site.megam("check", path, mapped, expect=2).err


@pytest.mark.long("launches")
def test_failures_are_named_a_service_is_supervised_and_a_dropped_node_is_deleted(site: Site) -> None:
    name = site.name("life")
    folder = site.processes.directory / name
    operations = {
        "create": {"implementation": "create.yml", "outputs": {"made": ["SELF", "tosca_name"]}},
        "start": "start.yml",
        "delete": {"implementation": {"primary": "delete.yml", "dependencies": ["word"]}},
    }
    nodes = {"vm": {"type": "Compute"}}
    inputs = {"here": str(folder), "token": {"get_input": "token"}}
    nodes["app"] = {"type": "SoftwareComponent", "interfaces": {"Standard": {"inputs": inputs, "operations": operations}}}
    template = {"topology_template": {"inputs": {"token": {"type": "string", "default": "hush-hush"}}, "node_templates": nodes}}
    files = {
        "t.yaml": template,
        "create.yml": play({"name": "Try it", "shell": "echo no luck with {{ token }} >&2; exit 7"}),
        "start.yml": play({"shell": "nohup sleep 300 >/dev/null 2>&1 & echo $! >{{ here }}/pid"}),
        "delete.yml": play({"shell": "cp word {{ here }}/deleted"}),
        "word": "farewell",
    }
    path = write(folder, files)
    said = site.megam("launch", path, "--name", name, "--wait", expect=3).err
    assert "failed: Try it: non-zero return code: no luck with (secret)" in said, said
    write(folder, {"create.yml": play({"debug": {"msg": "no outputs"}})})
    site.megam("update", path, "--name", name)
    wait_until(lambda: "did not set made" in site.megam("logs", name).out, "the missing output")
    write(folder, {"create.yml": play({"set_stats": {"data": {"made": "it"}}})})
    site.megam("update", path, "--name", name, "--wait", deadline=200)
    pid = int((folder / "pid").read_text())
    assert process_state(pid) is not None

    del nodes["app"]
    site.megam("update", write(folder, {"t.yaml": template}), "--name", name, "--wait", deadline=200)
    assert (folder / "deleted").read_text() == "farewell" and process_state(pid) is None
    site.megam("destroy", name, "--wait")


@pytest.mark.long("launches")
def test_a_node_without_ansible_says_so_and_goes_on_when_it_is_installed(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    name = site.name("bare")
    folder = site.processes.directory / name
    nodes = {"vm": {"type": "Compute", "interfaces": {"Standard": {"create": "create.yml"}}}}
    path = write(folder, {"t.yaml": {"topology_template": {"node_templates": nodes}}, "create.yml": play({"debug": {"msg": "here"}})})
    (folder / "setpriv").symlink_to(shutil.which("setpriv"))
    with monkeypatch.context() as patch:
        patch.setenv("PATH", str(folder))
        site.agents[0].kill().start()
    site.wait_up()
    site.megam("launch", path, "--name", name)
    wait_until(lambda: "apt-get install ansible-core" in site.megam("why", name, expect=None).text, "the reason")
    (folder / "ansible-playbook").symlink_to(shutil.which("ansible-playbook"))
    site.wait_state(name, "running")
    site.megam("destroy", name, "--wait")
    site.agents[0].kill().start()
    site.wait_up()


@pytest.mark.long("launches")
@pytest.mark.parametrize("example", OPERA)
def test_the_examples_of_xopera_give_its_outputs(site: Site, example: str) -> None:
    # opera-order runs dozens of playbooks one after the other.
    signal.alarm(1_200)
    name = site.name(example)
    inputs = ["--input=host_ip=localhost", "--input=slovenian_greeting=Zdravo"] if example == "opera-all-types" else []
    path = shared_data("tosca", example, "service.yaml")
    site.megam("launch", path, "--name", name, *inputs, "--wait", deadline=600)
    assert site.megam("show", name, "-o", "json").json.get("outputs", {}) == OPERA[example]
    site.megam("destroy", name, "--wait", deadline=600)
