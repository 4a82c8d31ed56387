"""Compose files with anchors, aliases and merge keys, and edits of their variables with the expected results."""

import random
from typing import Any

import yaml


class SharedText(str):
    """A scalar that gets an anchor if it is used twice."""


class Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data: Any) -> bool:
        return not isinstance(data, SharedText) and super().ignore_aliases(data)


Dumper.add_representer(SharedText, lambda dumper, text: dumper.represent_str(str(text)))


def merged(value: Any) -> Any:
    """Resolves MERGE as Compose resolves `<<`. In `<<: [*a, *b]`, PyYAML 6.0.5 wrongly lets b win if b merges a."""
    if not isinstance(value, dict):
        return value
    sources = value.get("MERGE", [])
    result: dict[str, Any] = {}
    for source in sources if isinstance(sources, list) else [sources]:
        result = merged(source) | result
    return result | {key: merged(own) for key, own in value.items() if key != "MERGE"}


def meaning(text: str) -> dict[str, Any]:
    """The services of a file, with their variables and secrets as mappings of their own."""
    services = {}
    for name, service in merged(yaml.safe_load(text.replace("<<", "MERGE")))["services"].items():
        variables = service.get("environment") or {}
        pairs = [item.split("=", 1) for item in variables] if isinstance(variables, list) else variables
        secrets = (service.get("x-megam") or {}).get("secrets") or {}
        services[name] = service | {"environment": dict(pairs), "x-megam": dict(secrets)}
    return services


def random_edit(rng: random.Random, values: list[str]) -> tuple[list[Any], dict[str, Any]]:
    """A file's text, a service, a variable and its new value; and the meaning of the edited file."""
    made: dict[str, list[Any]] = {"text": [], "item": [], "map": [], "list": [], "secrets": [], "service": []}

    def reused(kind: str, new: Any) -> Any:
        if made[kind] and rng.random() < 0.4:
            return rng.choice(made[kind])
        made[kind].append(new())
        return made[kind][-1]

    def merging(kind: str, own: dict[str, Any]) -> dict[str, Any]:
        sources = rng.sample(made[kind], min(len(made[kind]), rng.choice([0, 1, 1, 2])))
        entries = [*own.items(), *([("MERGE", sources if sources[1:] else sources[0])] if sources else [])]
        return dict(rng.sample(entries, len(entries)))

    def text() -> str:
        return reused("text", lambda: SharedText(rng.choice(values)))

    def item() -> str:
        return reused("item", lambda: SharedText(f"{rng.choice('ABC')}={rng.choice(values)}"))

    def service() -> dict[str, Any]:
        own: dict[str, Any] = {"command": [text()], "image": "box"}
        form = rng.choice(["map", "map", "list", None])
        if form == "map":
            own["environment"] = reused("map", lambda: merging("map", {name: text() for name in rng.sample("ABC", rng.randint(0, 2))}))
        elif form == "list":
            own["environment"] = reused("list", lambda: [item() for _ in range(rng.randint(1, 3))])
        if rng.random() < 0.3:
            own["x-megam"] = {"secrets": reused("secrets", lambda: {"TOKEN": {"secret": "old"}})}
        return merging("service", own)

    file = {"x-common": reused("service", service)} if rng.random() < 0.5 else {}
    file["services"] = {name: reused("service", service) for name in ["web", "worker", "cron"]}
    flow = rng.choice([False, False, None, True])
    written = yaml.dump(file, Dumper=Dumper, sort_keys=False, default_flow_style=flow, indent=rng.choice([2, 4]))
    written = written.replace("MERGE", "<<").replace("\n", rng.choice(["\n", "\n", "\r\n"]))

    wanted = meaning(written)
    name = rng.choice(list(wanted))
    variable = rng.choice(["A", "B", "C", "TOKEN"])
    entries = wanted[name]["x-megam" if variable == "TOKEN" else "environment"]
    value = None
    if variable in entries and rng.random() < 0.5:
        del entries[variable]
    else:
        value = entries[variable] = {"secret": "new"} if variable == "TOKEN" else rng.choice(values)
    return [written, name, variable, value], wanted


MERGING = """\
x-app: &app
  environment:
    A: ${A} # first
    KEY: |+
      # no comment

services:
  web:
    <<: *app # all of it
  worker: *app
"""
OWN_COPY = """\
    environment:
      A: "2" # first
      KEY: |+
        # no comment

"""
HOLDING = """\
services:
  web:
    environment: &env
      A: 1
      B: 1
  worker:
    environment: *env # the same
"""
TWICE = "x-a: &v 1\nx-b: &app {environment: {A: *v}}\nx-c: &v 2\nservices:\n  web: {<<: *app, user: *v}\n"
SECRET_INPUT = {"A": "(secret)"}

# Each edit, with the exact text that it gives.
EXAMPLES = [
    ([MERGING, "web", "A", "2"], MERGING.replace("  worker", OWN_COPY + "  worker")),
    ([MERGING, "web", "A", "2", {"A": "1"}], MERGING.replace("  worker", OWN_COPY + "  worker")),
    ([MERGING, "web", "A", "2", SECRET_INPUT], MERGING),
    (
        [HOLDING, "worker", "A", "2"],
        HOLDING.replace("environment: *env # the same", '# the same\n    environment:\n      <<: *env\n      A: "2"'),
    ),
    ([HOLDING, "web", "A", None], "x-env: &env\n  A: 1\n  B: 1\n" + HOLDING.replace(" &env\n      A: 1", "")),
    ([TWICE, "web", "B", "2"], TWICE.replace("&v 2", "&v-2 2").replace("user: *v", 'user: *v-2, environment: {A: *v, B: "2"}')),
]
