"""Each piece of advice with a command is harmless by its kind, or a test follows it as it is printed."""

import ast
import re
from dataclasses import dataclass
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
CAUSES = ROOT / "Sources/DataModel/LaunchRecords/Causes"


@dataclass(frozen=True)
class Harmless:
    """The command touches neither data nor running instances."""

    reason: str


@dataclass(frozen=True)
class Followed:
    test: str
    file: str = "Tests/EndToEnd/Applications/test_advice.py"


ONLY_READS = Harmless("only reads")
Row = Harmless | Followed

ROWS: dict[str, Row] = {
    "await-own-machine": ONLY_READS,
    "check-cloud": ONLY_READS,
    "explain": ONLY_READS,
    "follow-events": ONLY_READS,
    "free-disk": ONLY_READS,
    "free-quota": ONLY_READS,
    "list-nodes": ONLY_READS,
    "read-logs": ONLY_READS,
    "set-dns": ONLY_READS,
    "show-domain": ONLY_READS,
    "show-pool": ONLY_READS,
    "add-certificate": Harmless("it stores a certificate, which only the doors load"),
    "await-rate-limit": Harmless("it stores a certificate, which only the doors load"),
    "change-wildcard-service": Harmless("routes keep their names until their assembly is updated"),
    "check-git": Harmless("it replaces a token, and the source stays the same"),
    "grant-permission": Harmless("it allows what was refused, and takes nothing away"),
    "raise-quota": Harmless("it allows what was refused, and takes nothing away"),
    "renew-certificate": Harmless("the old certificate serves until there is a new one"),
    "reset-rules": Harmless("it replaces rules that nobody can read, and rules only judge new placements and changes"),
    "set-up-acme": Harmless("it names the service for certificates that are missing"),
    "use-own-domain": Harmless("routes keep their names until their assembly is updated"),
    "adopt-node": Followed("test_an_adopted_node_works_again_and_keeps_its_volume"),
    "back-up": Followed("test_back_up_ends_a_failed_backup"),
    "back-up-cluster": Followed("test_back_up_cluster_ends_a_failed_backup_of_the_cluster"),
    "cancel-update": Followed("test_cancel_ends_an_update_that_never_becomes_healthy"),
    "correct-file": Followed("test_a_corrected_file_ends_a_rollback"),
    "destroy": Followed("test_destroy_removes_an_unreadable_assembly_and_keeps_its_volume"),
    "drill-again": Followed("test_a_drill_of_a_new_backup_ends_a_failed_one_and_a_noted_loss_ends_its_incident"),
    "end-drain": Followed("test_the_end_of_a_drain_gives_an_instance_its_only_node"),
    "export-volume": Followed("test_a_restore_replaces_a_lost_node_and_an_export_saves_its_later_writes"),
    "forget-node": Followed("test_a_forgotten_node_has_no_incident"),
    "inspect-policy": Followed("test_a_changed_policy_scales_past_its_former_maximum"),
    "move": Followed("test_move_frees_a_drained_node_of_an_instance_that_runs_only_once"),
    "move-with-data": Followed("test_move_with_data_frees_a_drained_node"),
    "move-without-data": Followed("test_move_without_data_starts_empty_and_leaves_the_lost_nodes_volume"),
    "note-loss": Followed("test_a_drill_of_a_new_backup_ends_a_failed_one_and_a_noted_loss_ends_its_incident"),
    "reclaim-store": Followed("test_reclaim_ends_the_incident_of_a_store_near_its_quota", "Tests/Packages/test_store_space.py"),
    "release-host": Followed("test_a_released_host_goes_to_the_next_organisation_and_one_in_use_stays"),
    "repair-backups": Followed("test_a_look_between_two_backups_finds_a_lost_file", "Tests/EndToEnd/Applications/test_drills.py"),
    "restore-backup": Followed("test_a_restore_replaces_a_lost_node_and_an_export_saves_its_later_writes"),
    "resume": Followed("test_resume_runs_a_stopped_assembly_on_its_data"),
    "start": Followed("test_start_runs_a_failed_instance_again_and_leaves_the_others_alone"),
    "update": Followed("test_update_ends_a_crash_loop"),
}


def actions_with_commands() -> set[str]:
    """The raw values of the actions that `NextStep.commands` has a case for."""
    raw_values = dict(re.findall(r'case (\w+) = "([^"]+)"', (CAUSES / "NextStep.swift").read_text()))
    cases = re.findall(r"(?m)^\s*case (\.[^:]+):", (CAUSES / "NextStep+Commands.swift").read_text())
    return {raw_values.get(name, name) for case in cases for name in re.findall(r"(?:^|,\s*)\.(\w+)", case)}


def followed_by(row: Followed) -> set[object] | None:
    """The actions with which a test calls `follow`; None if there is no such test."""
    path = ROOT / row.file
    for test in ast.parse(path.read_text() if path.exists() else "").body:
        if isinstance(test, ast.FunctionDef) and test.name == row.test and row.test.startswith("test_"):
            calls = [node for node in ast.walk(test) if isinstance(node, ast.Call) and ast.unparse(node.func) == "follow"]
            return {first.value for call in calls for first in call.args[:1] if isinstance(first, ast.Constant)}
    return None


def faults(actions: set[str], rows: dict[str, Row]) -> list[str]:
    found = [f"{action} has no row" for action in sorted(actions - set(rows))]
    found += [f"{action} is no action with a command" for action in sorted(set(rows) - actions)]
    for action, row in rows.items():
        if isinstance(row, Harmless):
            continue
        followed = followed_by(row)
        if followed is None:
            found.append(f"{row.file} has no {row.test}")
        elif action not in followed:
            found.append(f"{row.test} does not follow {action}")
    return found


def test_every_advice_with_a_command_is_harmless_or_followed() -> None:
    assert faults(actions_with_commands(), ROWS) == []


@pytest.mark.parametrize(
    ("rows", "fault"),
    [
        ({}, "start has no row"),
        ({"start": ROWS["start"], "gone": ONLY_READS}, "gone is no action with a command"),
        ({"start": Followed("test_nothing")}, "has no test_nothing"),
        ({"start": ROWS["resume"]}, "does not follow start"),
    ],
)
def test_a_wrong_table_is_found(rows: dict[str, Row], fault: str) -> None:
    [found] = faults({"start"}, rows)
    assert found.endswith(fault)
