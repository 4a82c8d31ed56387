"""The shipped alert rules are valid, fire for the fault that they name, and read only series that a member serves."""

import json
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
from certificates import Authority
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Cluster
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("the rules are gulpd's")

RULES = ROOT / "cluster/prometheus-alerts.yaml"
UNARY = 'grpc_service="etcdserverpb.KV",grpc_type="unary"'


def slow(family: str, healthy: bool) -> dict[str, str]:
    """A histogram with all observations below 128 ms, or with a tenth of them between that and a second."""
    return {
        f'{family}_bucket{{le="{bound}"}}': f"0+{100 if healthy else count}x30"
        for bound, count in [("0.128", 90), ("1.024", 100), ("+Inf", 100)]
    }


def cases(healthy: bool) -> dict[str, dict[str, str]]:
    """For each alert, half an hour of samples with its fault, or of those just short of it."""

    def either(good: str, bad: str) -> str:
        return good if healthy else bad

    return {
        "GulpdNoLeader": {"etcd_server_has_leader": either("1x29 0", "1x25 0x4")},
        "GulpdMemberUnreachable": {'etcd_network_active_peers{Remote="a"}': either("1x28 0 0", "1x25 0x4")},
        "GulpdMemberSick": {"gulpd_member_sick": either("0x29 1", "0x25 1x4")},
        "GulpdLeaderChangesOften": {"etcd_server_leader_changes_seen_total": either("1x20 4x9", "0+1x30")},
        "GulpdRequestsFail": {
            f'grpc_server_handled_total{{{UNARY},grpc_code="OK"}}': "0+90x30",
            f'grpc_server_handled_total{{{UNARY},grpc_code="{either("NotFound", "Unavailable")}"}}': "0+10x30",
        },
        "GulpdSelfRepairBlocked": {'gulpd_self_repair_state{state="blocked"}': either("0x25 1x4", "1x30")},
        "GulpdVoterReplaced": {'gulpd_self_repairs_total{outcome="replaced"}': either("1x30", "0x20 1x9")},
        "GulpdCorruptAlarm": {f'gulpd_alarm{{member="a",alarm="{either("NOSPACE", "CORRUPT")}"}}': "1x30"},
        "GulpdMembersDisagree": {"gulpd_corruption_split": either("0x30", "0x29 1")},
        "GulpdStoreFull": {f'gulpd_alarm{{member="a",alarm="{either("CORRUPT", "NOSPACE")}"}}': "1x30"},
        # A quota of 0 means that there is none.
        "GulpdStoreNearlyFull": {"etcd_mvcc_db_total_size_in_bytes": "90x30", "etcd_server_quota_backend_bytes": either("0x30", "100x30")},
        "GulpdBackupsFail": {"gulpd_backup_failures_total": "0+1x30", "gulpd_backups_total": either("3x20 4x9", "3x30")},
        "GulpdCertificateExpires": {"gulpd_tls_certificate_expiry_timestamp_seconds": either("1300000x30", "1200000x30")},
        "GulpdRejectsPeers": {f'gulpd_tls_rejected_connections_total{{listener="{either("client", "peer")}"}}': "0+1x30"},
        "GulpdLoginsFail": {'gulpd_logins_total{outcome="refused"}': either("0+50x30", "0+70x30")},
        "MegamUnreachable": {'up{job="megam"}': either("1x28 0 0", "1x25 0x4")},
        "MegamNoEngine": {"megam_engines": either("1x29 0", "1x25 0x4")},
        "MegamIncident": {f'megam_incident_open{{silenced="{either("true", "false")}"}}': "1x30"},
        "MegamBrake": {"megam_brake": either("0x29 1", "0x25 1x4")},
        "MegamChannelFails": {"megam_channel_failing": either("0x20 1x9", "1x30")},
        "GulpdSlowDisk": slow("etcd_disk_wal_fsync_duration_seconds", healthy),
        "GulpdSlowLink": slow("etcd_network_peer_round_trip_time_seconds", healthy),
        "GulpdFewFileDescriptors": {
            "process_open_fds": "90x30",
            "process_max_fds": "100x30",
            either("another_program", "etcd_server_has_leader"): "1x30",
        },
    }


def promtool(*arguments: object, text: str | None = None) -> subprocess.CompletedProcess:
    path = ROOT / ".build-promtool/promtool"
    assert path.exists(), "no promtool in .build-promtool; run: bash cluster/install-deps.sh system"
    return subprocess.run([path, *map(str, arguments)], input=text, capture_output=True, text=True, timeout=120)


def test_the_rules_are_valid() -> None:
    done = promtool("check", "rules", "--lint-fatal", RULES)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.long("features")
def test_each_rule_fires_for_its_fault_and_not_short_of_it(tmp_path: Path) -> None:
    assert set(cases(healthy=True)) == set(re.findall(r"- alert: (\w+)", RULES.read_text()))
    tests = [
        {
            "name": f"{alert}, healthy: {healthy}",
            "interval": "1m",
            "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [
                {
                    "expr": f'count(ALERTS{{alertname="{alert}",alertstate="firing"}})',
                    "eval_time": "30m",
                    "exp_samples": [] if healthy else [{"labels": "{}", "value": 1}],
                }
            ],
        }
        for healthy in (True, False)
        for alert, series in cases(healthy).items()
    ]
    # JSON is YAML.
    (tmp_path / "tests.yaml").write_text(json.dumps({"rule_files": [str(RULES)], "tests": tests}))
    done = promtool("test", "rules", tmp_path / "tests.yaml")
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_member_serves_every_series_and_label_of_the_rules(make_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    cluster = make_cluster(2).secure(Authority(tmp_path / "authority"), clients=False)
    for member in cluster.members:
        member.flags.append(f"--backup-dir={tmp_path / member.name}")
    leader = cluster.start().leader()
    for kind in (rpc_pb2.NOSPACE, rpc_pb2.CORRUPT):
        leader.maintenance.Alarm(rpc_pb2.AlarmRequest(action=rpc_pb2.AlarmRequest.ACTIVATE, memberID=1, alarm=kind), timeout=30)

    # Gateway/test_incidents.py checks the series of the platform.
    text = RULES.read_text().partition("- name: megam-platform")[0]
    expressions = "\n".join(re.findall(r"expr: (.*?)\n +(?:for|labels):", text, re.DOTALL))
    selectors = re.findall(r"\b((?:etcd|gulpd|grpc_server|process)_\w+)(?:\{(.*?)\})?", expressions, re.DOTALL)
    grouped = re.findall(r"\$labels\.(\w+)", text) + re.findall(r"\w+", " ".join(re.findall(r"by \((.*?)\)", expressions)))
    wanted = {rf"^{name}[{{ ]" for name, _ in selectors}
    wanted |= {rf"^{name}\{{.*\b{label}" for name, labels in selectors for label in re.findall(r'\w+="[^"]*"|\w+=(?=~)', labels)}
    wanted |= {rf'[{{,]{label}="' for label in grouped if label not in ("job", "instance")}
    assert len(wanted) > 20

    def missing() -> list[str]:
        page = leader.http("/metrics")[1]
        return sorted(pattern for pattern in wanted if not re.search(pattern, page, re.MULTILINE))

    try:
        wait_until(lambda: not missing(), "all series of the rules")
    finally:
        assert missing() == []
    # Exit code 3 stands for remarks on style, which etcd's names cause.
    assert promtool("check", "metrics", text=leader.http("/metrics")[1]).returncode in (0, 3)
