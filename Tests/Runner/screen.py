"""Prints the runner's lines. On a terminal, one more line below them shows the progress of the parts that run."""

import os
import shutil
import sys
import termios
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

REDRAW_SECONDS = 0.5
ERASE_LINE = "\r\x1b[K"


def as_minutes(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes}:{rest:02}"


class Screen:
    """Standard output, shared by the threads of both lanes."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: dict[str, Callable[[], str]] = {}
        self._shows_progress = False

    def say(self, *lines: str) -> None:
        with self._lock:
            self._erase_progress()
            print(*lines, sep="\n", flush=True)

    @contextmanager
    def showing(self, name: str, progress: Callable[[], str]) -> Iterator[None]:
        """Shows the name, the elapsed time and the text of `progress` until the block ends."""
        start, has_ended = time.monotonic(), threading.Event()
        with self._lock:
            self._running[name] = lambda: f"{name} {as_minutes(time.monotonic() - start)} {progress()}".rstrip()
        if sys.stdout.isatty() and os.environ.get("TERM", "dumb") != "dumb":
            threading.Thread(target=self._redraw_until, args=[has_ended], daemon=True).start()
        try:
            yield
        finally:
            with self._lock:
                has_ended.set()
                del self._running[name]
                self._erase_progress()

    def _redraw_until(self, has_ended: threading.Event) -> None:
        while not has_ended.wait(REDRAW_SECONDS):
            with self._lock:
                # sudo switches the echo off while it asks for a password, and its prompt must stay.
                if has_ended.is_set() or not termios.tcgetattr(sys.stdout)[3] & termios.ECHO:
                    continue
                text = " | ".join(describe() for describe in self._running.values())
                print(ERASE_LINE + text[: shutil.get_terminal_size().columns - 2], end=" ", flush=True)
                self._shows_progress = True

    def _erase_progress(self) -> None:
        if self._shows_progress:
            print(ERASE_LINE, end="", flush=True)
            self._shows_progress = False


SCREEN = Screen()
