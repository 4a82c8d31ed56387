"""`megam-gateway login-link` must open the database that the gateway's systemd unit opens, as the same user."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize(
    ("in_unit", "in_source"),
    [
        (r"(?m)^User=(\S+)$", r"\brunuser -u (\S+)"),
        (r"(?m)^Environment=(\S+)$", r"(?m)^ +(MEGAM_\w+=\S+)$"),
        (r"(?m)^EnvironmentFile=-?(\S+)$", r'\bsettingsFile = "(\S+)"'),
    ],
    ids=["user", "database", "settings"],
)
def test_a_login_link_is_made_with_the_values_of_the_unit(in_unit: str, in_source: str) -> None:
    unit = (ROOT / "cluster/megam-gateway.service").read_text()
    source = (ROOT / "Sources/Gateway/GatewayProgram/InstalledService.swift").read_text()
    assert re.findall(in_source, source) == re.findall(in_unit, unit) != []
