"""An archive belongs to one life of one database: from its founding or restore until its data is gone.

A life's folder is ASSEMBLY/TIME in the bucket. A database of release 0.4 has the life "", whose folder is ASSEMBLY itself.
"""

import json
import re
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

NAME = re.compile(r"\d{8}T\d{6}Z")
FORM = "%Y%m%dT%H%M%SZ"
# It is in the data directory, so every replica gets it.
FILE = "megam-life.json"


@dataclass(frozen=True)
class Life:
    name: str = ""
    # The newest life of the assembly's name, if this one was restored in its place.
    follows: str | None = None

    @staticmethod
    def read(data: Path) -> "Life":
        file = data / FILE
        return Life(**json.loads(file.read_text())) if file.exists() else Life()

    @staticmethod
    def begin(now: datetime, follows: str | None = None) -> "Life":
        """Its name sorts behind the former one's, whatever the clocks have said."""
        earliest = datetime.strptime(follows, FORM).replace(tzinfo=UTC) + timedelta(seconds=1) if follows else now
        return Life(max(now, earliest).astimezone(UTC).strftime(FORM), follows)

    @property
    def text(self) -> str:
        return json.dumps(asdict(self))

    def may_join(self, archived: Collection[str], owns_name: bool = False) -> bool:
        """Whether it may archive beside these lives of its name. A stranger would pass for their successor in a restore.

        In the cluster's bucket it owns the name: the earlier lives are those of launches that a person has destroyed.
        """
        return not archived or self.name in archived or self.follows == max(archived) or (owns_name and self.name > max(archived))


def life_at(archived: Collection[str], moment: datetime | None) -> str:
    """The life that a restore takes: the last that began before the moment, or else the first."""
    limit = moment.astimezone(UTC).strftime(FORM) if moment else max(archived)
    return max((name for name in archived if name <= limit), default=min(archived))


def reach(first_moments: Mapping[str, int | None]) -> tuple[int | None, list[tuple[int, int]]]:
    """The earliest moment that these lives can restore, and the gaps after it: from each later life's start up to its first moment."""
    since: int | None = None
    gaps: list[tuple[int, int]] = []
    began: int | None = None
    for name, first in sorted(first_moments.items()):
        if since is not None and began is None:
            began = int(datetime.strptime(name, FORM).replace(tzinfo=UTC).timestamp())
        if first is not None:
            gaps += [(began, first - 1)] if began is not None else []
            since, began = since or first, None
    return since, gaps
