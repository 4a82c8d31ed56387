"""Checks a client that openapi-python-client has generated. test_openapi.py runs it with the gateway's URL and a token.

The working directory holds the package megam_client, openapi.json, and answers.json with the calls of a tour.
"""

import importlib
import json
import re
import sys
import typing
from pathlib import Path
from types import ModuleType

import httpx
import megam_client


def snake_case(text: str) -> str:
    return re.sub(r"\W", "_", re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", text)).lower()


def main(url: str, token: str) -> None:
    client = megam_client.AuthenticatedClient(url, token=token, raise_on_unexpected_status=True)
    models = importlib.import_module("megam_client.models")
    modules: dict[str, ModuleType] = {}
    for path, methods in json.loads(Path("openapi.json").read_text())["paths"].items():
        for method, operation in methods.items():
            name = f"megam_client.api.{snake_case(operation['tags'][0])}.{snake_case(operation['operationId'])}"
            modules[f"{method.upper()} {path}"] = importlib.import_module(name)

    for answer in json.loads(Path("answers.json").read_text()):
        module = modules[answer["line"]]
        parsed = module._parse_response(client=client, response=httpx.Response(answer["status"], text=answer["text"]))
        assert parsed is not None or not answer["text"], f"{answer['line']}: the answer is dropped"
        if hasattr(parsed, "to_dict"):
            assert parsed.to_dict().keys() == json.loads(answer["text"]).keys(), answer["line"]
        if answer["body"] is not None:
            hint = typing.get_type_hints(module.sync_detailed)["body"]
            model = (typing.get_args(hint) or [hint])[0]
            assert model.from_dict(answer["body"]).to_dict() == answer["body"], answer["line"]

    assert modules["GET /v2/queues"].sync(client=client).items is not None
    refusal = modules["GET /v2/assemblies/{name}"].sync("nothing", client=client)
    assert isinstance(refusal, models.Problem) and refusal.cause.code == "not-found"


if __name__ == "__main__":
    main(*sys.argv[1:])
