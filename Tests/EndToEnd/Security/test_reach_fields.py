"""Each field that an organisation can send has a row in reach_rows.py, so that test_reach.py forgets no address or port."""

import re
import socket
from collections.abc import Iterator
from typing import Any

import pytest
from harness import Processes
from platform_harness import Client, Gateway
from reach_rows import CALLED, CALLS, CHANNELS, COMPARISONS, NEVER_CALLED, NO_PLACE

pytestmark = pytest.mark.basic

#: A number with such a name is no port.
QUANTITY = re.compile(r"(Milliseconds|Seconds|Bytes|Days)$")


@pytest.fixture(scope="module")
def document(module_processes: Processes) -> Iterator[dict[str, Any]]:
    """The gateway describes its API without a store. The store's port is held, so that the gateway calls no other program."""
    with socket.socket() as absent:
        absent.bind(("127.0.0.1", 0))
        gateway = Gateway(module_processes, f"127.0.0.1:{absent.getsockname()[1]}", str(module_processes.directory / "gateway.db")).start()
        with Client(gateway.url) as client:
            found = client.ok("GET", "/v2/openapi.json")
        gateway.kill()
    yield found


def fields_of(schema: dict[str, Any], name: str, known: dict[str, Any], seen: set[str]) -> Iterator[str]:
    """Each free text and whole number, as TYPE.FIELD."""
    if "$ref" in schema:
        kind = schema["$ref"].rsplit("/", 1)[1]
        schema = known[kind]
        if "properties" in schema:
            if kind in seen:
                return
            seen.add(kind)
            name = kind
    if schema.get("type") in ("string", "integer") and "enum" not in schema and not QUANTITY.search(name):
        yield name
    for inner in (schema.get("items"), schema.get("additionalProperties"), *schema.get("anyOf", []), *schema.get("allOf", [])):
        if isinstance(inner, dict):
            yield from fields_of(inner, name, known, seen)
    for field, inner in schema.get("properties", {}).items():
        yield from fields_of(inner, f"{name}.{field}", known, seen)


def all_fields(document: dict[str, Any]) -> set[str]:
    """The fields of a specification, and of the requests that need no admin. A parameter of a query is `query.NAME`."""
    # The platform writes a revision's note itself.
    known, seen = document["components"]["schemas"], {"RevisionNote"}
    found = set(fields_of(known["AssemblySpecification"], "AssemblySpecification", known, seen))
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            if "Needs an admin" in operation.get("description", ""):
                continue
            found |= {f"query.{each['name']}" for each in operation.get("parameters", []) if each["in"] == "query"}
            body = operation.get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema", {})
            found |= set(fields_of(body, f"{method}:{path}", known, seen))
    return found


def test_every_field_has_a_row(document: dict[str, Any]) -> None:
    rows = [*CALLED, *NEVER_CALLED, *(f"{kind}.{field}" for kind, fields in NO_PLACE.items() for field in fields.split())]
    fields = all_fields(document)
    assert not sorted(fields - set(rows)), "if the platform calls what these name, add a call to test_reach.py; list them in reach_rows.py"
    assert sorted(rows) == sorted(fields), "a row is there twice, or its field is gone"


def test_every_kind_of_channel_and_of_check_has_a_call(document: dict[str, Any]) -> None:
    known = document["components"]["schemas"]

    def kinds(name: str) -> set[str]:
        kind = known[name]["properties"]["kind"]
        return set(known[kind["$ref"].rsplit("/", 1)[1]]["enum"] if "$ref" in kind else kind["enum"])

    assert kinds("ChannelOrder") == set(CHANNELS)
    assert {f"{check}-{kind}" for check in ("health", "primary") for kind in kinds("HealthCheck") - {"command"}} <= set(CALLS)


def test_the_rows_name_the_calls_that_are_made() -> None:
    assert {call for calls in CALLED.values() for call in calls} == set(CALLS) - set(COMPARISONS)
