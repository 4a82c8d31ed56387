"""Changes a stopped member's stored values through RocksDB itself, so that every checksum of its files stays right.

It runs as a program of its own, which keeps RocksDB's threads out of the test runner.
"""

import ctypes
import ctypes.util
import subprocess
import sys
from pathlib import Path


def replace_value(data: Path, old: bytes, new: bytes) -> None:
    """Replaces `old` by `new`, which must be as long, in the one record of the data directory that holds it."""
    assert len(old) == len(new)
    [state] = (data / "member/state").glob("[0-9]*")
    subprocess.run([sys.executable, __file__, state, old, new], check=True, timeout=60)


def _rewrite(state: bytes, old: bytes, new: bytes) -> None:
    library = ctypes.CDLL(ctypes.util.find_library("rocksdb"))
    error = ctypes.c_char_p()

    def call(name: str, *arguments: object) -> ctypes.c_void_p:
        function = getattr(library, f"rocksdb_{name}")
        function.restype = ctypes.c_void_p
        result = ctypes.c_void_p(function(*arguments))
        assert error.value is None, error.value
        return result

    def read(part: str) -> bytes:
        size = ctypes.c_size_t()
        return ctypes.string_at(call(f"iter_{part}", cursor, ctypes.byref(size)), size.value)

    options = call("options_create")
    call("options_set_compression", options, 0)
    database = call("open", options, state, ctypes.byref(error))
    cursor = call("create_iterator", database, call("readoptions_create"))
    found = []
    call("iter_seek_to_first", cursor)
    while (call("iter_valid", cursor).value or 0) & 0xFF:
        if old in read("value"):
            found.append((read("key"), read("value").replace(old, new)))
        call("iter_next", cursor)
    call("iter_destroy", cursor)

    [(key, value)] = found
    unlogged = call("writeoptions_create")
    call("writeoptions_disable_WAL", unlogged, 1)
    call("put", database, unlogged, key, ctypes.c_size_t(len(key)), value, ctypes.c_size_t(len(value)), ctypes.byref(error))
    call("flush", database, call("flushoptions_create"), ctypes.byref(error))
    call("close", database)


if __name__ == "__main__":
    _rewrite(*(argument.encode() for argument in sys.argv[1:]))
