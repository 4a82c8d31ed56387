"""The zone that cluster/cloud-init.yaml gives to gulp-join.

Debian's cloud-init turns made-up metadata into its file of instance data, and answers the script's queries from that file. It fetches
nothing, and runs without a network.
"""

import json
import subprocess
from pathlib import Path

import pytest
from conftest import PREPARED, ROOT

# Its arguments are a folder, the name of a cloud and the metadata. It writes the instance data, and prints the script.
PREPARE = """
import importlib, json, sys, yaml
from cloudinit import helpers
folder, cloud, metadata, user_data = sys.argv[1:]
kind = getattr(importlib.import_module(f"cloudinit.sources.DataSource{cloud}"), f"DataSource{cloud}")
source = kind({}, None, helpers.Paths({"run_dir": folder, "cloud_dir": folder}))
source.metadata, source.seed = {"instance-id": "i", "local-hostname": "vm"} | json.loads(metadata), "imds"
assert source.persist_instance_data(write_cache=False)
print(*yaml.safe_load(open(user_data))["runcmd"])
"""
STAND_INS = """
curl() { :; }; sha256sum() { cat >/dev/null; }; apt-get() { :; }
gulp-setup() { echo unix:///podman; }
gulp-join() { echo "$@" "$(cat)"; }
cloud-init() { /usr/bin/python3 -m cloudinit.cmd.query --instance-data instance-data.json --user-data /dev/null --vendor-data /dev/null "$2"; }
"""


def azure(zone: str) -> dict:
    """Fields of `compute` in the answer of Azure's instance metadata service. A VM outside the zones has an empty one."""
    return {"imds": {"compute": {"location": "westeurope", "zone": zone, "platformFaultDomain": "0"}}}


@pytest.mark.parametrize(
    "cloud, metadata, options",
    [
        ("Azure", azure("2"), "--zone westeurope-2 "),
        ("Azure", azure(""), ""),
        ("OpenStack", {"availability_zone": "nova-b"}, "--zone nova-b "),
        ("OpenStack", {}, ""),
    ],
)
def test_the_zone_is_the_clouds(tmp_path: Path, cloud: str, metadata: dict, options: str) -> None:
    def run(*command: str | Path) -> str:
        variables = {"PATH": "/usr/bin:/bin", "PYTHONPATH": str(PREPARED / "cloud-init/usr/lib/python3/dist-packages")}
        result = subprocess.run(["unshare", "--net", *command], cwd=tmp_path, env=variables, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        return result.stdout

    script = run("/usr/bin/python3", "-c", PREPARE, tmp_path, cloud, json.dumps(metadata), ROOT / "cluster/cloud-init.yaml")
    assert run("bash", "-c", STAND_INS + script) == f"--container-engine unix:///podman {options}- DISCOVERY_URL\n"
