"""Makes archives in memory, and damages bytes."""

import io
import random
import tarfile
import zipfile
from pathlib import PurePath

Files = dict[str, str | bytes | PurePath]


def tar(files: Files, compression: str = "") -> bytes:
    """A path in place of a file's content makes a symbolic link."""
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode=f"w:{compression}") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            if isinstance(content, PurePath):
                entry.type, entry.linkname, content = tarfile.SYMTYPE, str(content), b""
            data = content.encode() if isinstance(content, str) else content
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return output.getvalue()


def zipped(files: Files) -> bytes:
    output = io.BytesIO()
    with zipfile.ZipFile(output, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return output.getvalue()


def mutated(data: bytes, chance: random.Random) -> bytes:
    """Replaces a few bytes with nothing, with signs, or with another part of the data."""
    at, other = chance.randrange(len(data)), chance.randrange(len(data))
    new = chance.choice([b"", bytes([chance.choice(b'\0\xff\r\n"()[]{}:-/~9')]), data[other : other + 20]])
    return data[:at] + new + data[at + chance.choice([0, 1, 1, 8, len(data)]) :]
