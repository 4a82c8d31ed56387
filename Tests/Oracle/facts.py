"""The form of an observation: many small facts, each with a text as its value."""

from enum import StrEnum
from typing import NamedTuple


class Aspect(StrEnum):
    """The kinds of facts. The first three describe a whole project, and the others one container."""

    DEPLOY = "deploy"
    EXIT = "exit"
    PUBLISHED = "published"
    STATE = "state"
    STARTS = "starts"
    HEALTH = "health"
    ORDER = "order"
    SECONDS = "seconds"
    OUTPUT = "output"
    PROCESS = "process"
    CAPABILITY = "capability"
    VARIABLE = "variable"
    LIMIT = "limit"
    SYSCTL = "sysctl"
    MOUNT = "mount"
    FILE = "file"
    CONTENT = "content"
    MODIFIED = "modified"
    LISTENS = "listens"
    NAME = "name"
    LONE_NAME = "lone-name"
    ADDRESS = "address"
    REACHES = "reaches"


class Key(NamedTuple):
    """The subject of a fact, such as ("web.0", FILE, "/app/run")."""

    container: str
    aspect: Aspect
    item: str = ""


Facts = dict[Key, str]
ContainerFacts = dict[tuple[Aspect, str], str]

PROJECT = "project"
DEPLOY = Key(PROJECT, Aspect.DEPLOY)
DONE, REFUSED = "done", "refused"
EXIT = Key(PROJECT, Aspect.EXIT)
SUCCESS, FAILURE, FAILED_LOOKUP = "success", "failure", "failed look-up"
# The value of a fact that a probe cannot tell. It differs from no other value.
UNKNOWN = "(unknown)"
