"""A secure cluster stores a cloud's credentials sealed, shows them to nobody, and never lends those of its gateway."""

import json
import shlex

import pytest
from etcd3.etcdrpc import rpc_pb2
from fake_cloud import FakeCloud
from harness import Processes, Server
from live_folder import contents_in
from platform_harness import Gateway
from sealed_values import sealed_by
from secure_cluster import SecureCluster
from test_remote_commands import Laptop

pytestmark = pytest.mark.gulpd_only("etcd has no secure clusters")

FIRST, SECOND = "first-token-7d1f", "second-token-90ac"


@pytest.mark.long("features")
def test_credentials_are_the_callers_and_stay_hidden(server: Server, processes: Processes, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = SecureCluster(server, processes).start()
    voter, cloud = cluster.voters[0], FakeCloud(processes.directory / "cloud.json")
    with cloud.edit() as state:
        state["token"] = FIRST
    flags = [*voter.program("gateway").flags, "--log-level", "debug"]
    with monkeypatch.context() as patch:
        patch.setenv("FAKE_TOKEN", FIRST)
        gateway = Gateway(processes, voter.client_url, str(processes.directory / "gateway.db"), flags).start()
    gateway.wait_parts(store="ok")
    admin, settings = gateway.client(), cloud.settings | {"secrets": "FAKE_TOKEN"}
    megam = Laptop(processes.directory, MEGAM_GATEWAY=gateway.url, MEGAM_KEY=admin.token)
    add = f"clouds add lab {shlex.join(cloud.arguments)} --set secrets=FAKE_TOKEN"

    # The gateway has the right token in its own environment.
    assert admin.put("/v2/clouds/lab", json={"kind": "command", "settings": settings}).json()["cause"]["cloudError"] == "credentials"
    assert "export the variable FAKE_TOKEN" in megam(add, 2).err
    record = {"name": "old", "kind": "command", "settings": settings}
    cluster.control("put", "/megam/cloud/clouds/old", json.dumps(record))
    assert "added while the cluster was open" in megam("clouds check old", 1).err

    megam.environment["FAKE_TOKEN"] = FIRST
    shown = [megam(add).text]
    (stored,) = voter.kv.Range(rpc_pb2.RangeRequest(key=b"/megam/cloud/credentials/lab"), timeout=60).kvs
    assert sealed_by(stored.value)
    del megam.environment["FAKE_TOKEN"]
    shown.append(megam("pools set workers --cloud lab --maximum 1").text)

    # The token expires, and the cloud quotes the next one in an error.
    with cloud.edit() as state:
        state["token"] = SECOND
        state["faults"].append({"call": "size", "kind": "forbidden", "subject": SECOND})
    assert "does not accept the credentials" in megam("clouds check lab", 1).err
    shown.append(admin.put("/v2/clouds/lab", json={"kind": "command", "settings": settings | {"FAKE_TOKEN": SECOND}}).text)
    shown += [megam("clouds check lab --json").text, megam("pools set workers --size large", 1).text, megam("clouds --json").text]

    audit = admin.items("/v2/audit")
    assert {"lab", "workers"} <= {entry.get("subject") for entry in audit}
    keys = voter.kv.Range(rpc_pb2.RangeRequest(key=b"/", range_end=b"0"), timeout=60)
    database = b"".join(contents_in(processes.directory, "gateway.db*").values())
    everything = str([shown, audit, gateway.log_text(), keys.SerializeToString(), database])
    assert FIRST not in everything and SECOND not in everything

    megam("pools rm workers")
    megam("clouds rm lab")
    assert cluster.control("get", "--prefix", "/megam/cloud/credentials/") == ""
    cluster.close()
