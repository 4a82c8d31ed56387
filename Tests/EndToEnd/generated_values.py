"""What tests know of generated inputs and of routes' passwords. It shares no code with the product, so it also pins both formats."""

import hashlib
from typing import Any

from launch_harness import Site

#: The pattern of a value that was drawn.
GENERATED = r"(?!tobegenerated)[A-Za-z0-9]{32}"


def placeholder(name: str) -> str:
    """The stand-in for an input's value, which anybody can compute: it ends with the FNV-1a of the name."""
    digest = 0x811C9DC5
    for byte in name.encode():
        digest = (digest ^ byte) * 0x01000193 & 0xFFFFFFFF
    return f"tobegenerated{digest:019x}"


def password_hash(password: str, salt: str) -> str:
    """A route's password as it is stored."""
    return f"{salt}:{hashlib.sha256((password + salt).encode()).hexdigest()}"


def specification(site: Site, name: str) -> dict[str, Any]:
    """The current revision as it is stored, with its secrets."""
    key = f"/megam/assemblies/{name}/spec"
    return site.keys(key)[key].value
