"""Writes an object file with the part of ICU's tables that the programs can use.

    icu_tables.py lib_FoundationICU.a OBJECT

Foundation needs ICU for time zones, regular expressions and international host names. Most of ICU's 34 MB serve other ends: languages other
than English, sorting, and old character sets. The linker's option --wrap puts this object in the place of the whole tables.
docs/contributing/decisions/packages.md has the reasons.
"""

import re
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

MEMBER = "icu_packaged_data.cpp.o"
ALIGNMENT = 16
UNUSED = re.compile(rb"\.(cnv|dict|spp)$|/(coll|translit|rbnf|lang|region|unit)/|/brkitr/line")
LOCALE = re.compile(rb"/[a-z]{2,3}(_\w*)?\.res$")
NEEDED_LOCALE = re.compile(rb"/(en|en_001|en_US|en_US_POSIX|res_index)\.res$")


def is_needed(name: bytes) -> bool:
    """ICU falls back to its root locale for a language that is missing."""
    return not UNUSED.search(name) and (not LOCALE.search(name) or bool(NEEDED_LOCALE.search(name)))


def read_package(package: bytes) -> tuple[bytes, dict[bytes, bytes]]:
    """Returns the header and the items by name. After the header come a count, and for each item the offsets of its name and its bytes."""
    if package[12:17] != b"CmnD\x01":
        raise ValueError("the tables are not in version 1 of ICU's package format")
    (header_size,) = struct.unpack_from("H", package)
    body = package[header_size:]
    (count,) = struct.unpack_from("I", body)
    entries = list(struct.iter_unpack("II", body[4 : 4 + 8 * count]))
    ends = [start for _, start in entries[1:]] + [len(body)]
    return package[:header_size], {body[name : body.index(0, name)]: body[start:end] for (name, start), end in zip(entries, ends)}


def write_package(header: bytes, items: dict[bytes, bytes]) -> bytes:
    """The items keep their order, because ICU finds them by binary search."""
    body = bytearray(struct.pack("I", len(items)) + bytes(8 * len(items)))
    for index, name in enumerate(items):
        struct.pack_into("I", body, 4 + 8 * index, len(body))
        body += name + b"\0"
    for index, item in enumerate(items.values()):
        body += bytes(-len(body) % ALIGNMENT)
        struct.pack_into("I", body, 8 + 8 * index, len(body))
        body += item
    return header + body


def assembly_for(archive: Path, folder: Path) -> str:
    """Writes the smaller tables into the folder, and returns assembly that includes them."""
    subprocess.run(["ar", "x", archive, MEMBER], cwd=folder, check=True)
    subprocess.run(["objcopy", "--output-target=binary", "--only-section=.rodata*", MEMBER, "whole"], cwd=folder, check=True)
    [whole] = subprocess.check_output(["nm", "--extern-only", "--just-symbols", MEMBER], cwd=folder, text=True).split()
    symbol = f"__wrap_{whole}"
    header, items = read_package((folder / "whole").read_bytes())
    (folder / "needed").write_bytes(write_package(header, {name: item for name, item in items.items() if is_needed(name)}))
    return f'.section .rodata.{symbol},"a"\n.balign {ALIGNMENT}\n.globl {symbol}\n.type {symbol},%object\n{symbol}:\n.incbin "needed"\n'


def main() -> None:
    archive, target = (Path(argument).resolve() for argument in sys.argv[1:])
    with tempfile.TemporaryDirectory() as folder:
        try:
            assembly = assembly_for(archive, Path(folder))
        except (subprocess.CalledProcessError, ValueError) as error:
            # Another toolchain may keep its tables in another way. Larger programs are better than none.
            print(f"warning: the programs get all of ICU's tables: {error}", file=sys.stderr)
            assembly = ""
        subprocess.run(["as", "--noexecstack", "-o", target], cwd=folder, input=assembly, text=True, check=True)


if __name__ == "__main__":
    main()
