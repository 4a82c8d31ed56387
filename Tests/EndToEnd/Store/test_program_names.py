"""The programs are one file, whose name chooses among them: docs/contributing/decisions/packages.md."""

import re
import shutil
import signal
import socket
import subprocess
from pathlib import Path

import pytest
from discovery_harness import run
from harness import built

pytestmark = pytest.mark.gulpd_only("etcd's programs are separate files")

NAMES = ["gulpd", "gulpctl", "megam", "megamd", "megam-gateway", "megam-analytics"]
# A machine that ran only `megam` of 0.5 has these. The last is the loader, whose name depends on the architecture.
COMMON_LIBRARIES = re.compile(r"lib(c|m|z|ssl|crypto|resolv|nghttp2|stdc\+\+|gcc_s)\.so\.\d+|ld-linux.*")


def help_of(program: Path | str) -> str:
    return subprocess.run([program, "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True).stdout


def test_each_name_is_another_program() -> None:
    helps = {name: help_of(built(name)) for name in NAMES}
    assert len(set(helps.values())) == len(NAMES)
    assert all(name in text for name, text in helps.items())


def test_a_renamed_copy_keeps_its_program_or_says_why_not(tmp_path: Path) -> None:
    copy = Path(shutil.copy(built("gulpd"), tmp_path / "m"))
    assert "give it a name that contains one of: gulpd, gulpctl" in run(copy, "--help", expect=2)
    for name, program in {".megam.new": "megam", "megamd-0.6": "megamd", "old-megam-gateway": "megam-gateway", "etcd": "gulpd"}.items():
        copy = copy.rename(tmp_path / name)
        assert run(copy, "--version") == run(built(program), "--version")
    assert run(copy.rename(tmp_path / "etcdctl"), "version") == run(built("gulpctl"), "version")


def test_a_symlink_of_any_name_is_its_target(tmp_path: Path) -> None:
    for name in ("m", "gulpd"):
        (tmp_path / name).symlink_to(built("megam"))
        assert run(tmp_path / name, "--version") == run(built("megam"), "--version")


def test_the_start_needs_only_the_libraries_that_all_programs_use() -> None:
    needed = re.findall(r"Shared library: \[(.*)\]", run("readelf", "--dynamic", built("gulpd")))
    assert "libc.so.6" in needed
    assert [name for name in needed if not COMMON_LIBRARIES.fullmatch(name)] == [], "add their functions to CLazyLibraries/functions.h"


def test_the_c_library_allocates_where_we_free() -> None:
    exported = run("nm", "--dynamic", "--defined-only", "--format=just-symbols", built("gulpd")).split()
    assert {"malloc", "calloc", "realloc", "free", "posix_memalign", "aligned_alloc", "malloc_usable_size"} <= set(exported)


def test_a_command_ends_at_a_signal_that_its_parent_had_blocked() -> None:
    def block() -> None:
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})

    with socket.create_server(("127.0.0.1", 0)) as silent:
        command = [built("gulpctl"), f"--endpoints=127.0.0.1:{silent.getsockname()[1]}", "--dial-timeout=600s", "watch", "key"]
        with subprocess.Popen(command, preexec_fn=block) as watch:
            try:
                with silent.accept()[0]:
                    watch.terminate()
                    assert watch.wait(timeout=120) == -signal.SIGTERM
            finally:
                watch.kill()
