"""Runs the tests as an ordinary user, also where pytest runs as root, since most servers run that way.

The real and the effective ids change, and only the saved ones stay root's. A program that is started gets copies of the effective ids for
its saved ones, so it is the user's alone and cannot come back.
"""

import contextlib
import os
import pwd

USER = "nobody"


def is_root():
    return os.geteuid() == 0


@contextlib.contextmanager
def ordinary_user():
    """This process, and what it starts, belong to an ordinary user within; nothing changes for who is one already."""
    if not is_root():
        yield
        return
    entry, groups = pwd.getpwnam(USER), os.getgroups()
    os.setgroups([])
    os.setresgid(entry.pw_gid, entry.pw_gid, 0)
    os.setresuid(entry.pw_uid, entry.pw_uid, 0)
    try:
        yield
    finally:
        os.setresuid(0, 0, 0)
        os.setresgid(0, 0, 0)
        os.setgroups(groups)


def give_to_user(path):
    """Makes a file or folder of root's the user's."""
    if is_root():
        entry = pwd.getpwnam(USER)
        os.chown(path, entry.pw_uid, entry.pw_gid)


def can_reach(*paths):
    """Whether the user may enter these folders, or run these programs."""
    with ordinary_user():
        return all(os.access(path, os.R_OK | os.X_OK) for path in paths)
