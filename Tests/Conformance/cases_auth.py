"""The Auth service: users, roles, permissions, logging in, and switching logins on and off."""

from conformance import Cases
from differences import ROOT_SHOWN
from messages import pb
from servers import enable_logins
from session import Session, as_bytes

CASES = Cases()
PASSWORD = "a long password"


def add_user(s: Session, name: str, *roles: str) -> None:
    s.call("UserAdd", name=name, password=PASSWORD)
    for role in roles:
        s.call("UserGrantRole", user=name, role=role)


def permit(s: Session, role: str, kind: str, key: str | bytes, end: str | bytes = "") -> None:
    s.call("RoleGrantPermission", name=role, perm=pb.Permission(permType=kind, key=as_bytes(key), range_end=as_bytes(end)))


def log_in(s: Session, name: str | None, password: str = PASSWORD) -> None:
    """The session's next calls are this user's, or nobody's."""
    s.metadata = ()
    if name and (answer := s.call("Authenticate", name=name, password=password)):
        s.metadata = (("token", answer.token),)


def switch_on(s: Session) -> None:
    enable_logins(s, PASSWORD)
    log_in(s, "root")


@CASES.case("users: are added once, and listed by name")
def users(s: Session) -> None:
    for name in ["b", "a", "B", "ä", "with space", "a", ""]:
        add_user(s, name)
        s.call("AuthStatus")
    s.call("UserList")
    for name in ["a", "nobody", ""]:
        s.call("UserGet", name=name)
        s.call("UserDelete", name=name)
        s.call("UserChangePassword", name=name, password="another one")
    s.call("UserList")
    s.call("AuthStatus")


@CASES.case("roles: are added once, and listed by name", later=ROOT_SHOWN)
def roles(s: Session) -> None:
    for name in ["b", "a", "B", "root", "a", ""]:
        s.call("RoleAdd", name=name)
        s.call("AuthStatus")
    s.call("RoleList")
    for name in ["a", "root", "none", ""]:
        s.call("RoleGet", role=name)
        s.call("RoleDelete", role=name)
    s.call("RoleList")
    s.call("AuthStatus")


@CASES.case("roles: are granted to users and revoked")
def granted(s: Session) -> None:
    for role in "bac":
        s.call("RoleAdd", name=role)
    add_user(s, "u")
    for method, field in [("UserGrantRole", "user"), ("UserRevokeRole", "name")]:
        for user, role in [("u", "b"), ("u", "a"), ("u", "b"), ("u", "root"), ("u", "none"), ("u", ""), ("v", "a")]:
            s.call(method, role=role, **{field: user})
            s.call("UserGet", name="u")
            s.call("AuthStatus")


@CASES.case("roles: a deleted role is taken from its users, and does not come back with its name")
def deleted_role(s: Session) -> None:
    s.call("RoleAdd", name="r")
    add_user(s, "u", "r", "root")
    s.call("RoleDelete", role="r")
    s.call("RoleAdd", name="r")
    s.call("UserGet", name="u")


for key, end in [("a", ""), ("a", "b"), ("a", "\0"), ("\0", "\0"), ("a", "a"), ("b", "a"), ("", ""), ("", "a"), ("", "\0")]:

    def run(s: Session, key: str = key, end: str = end) -> None:
        s.call("RoleAdd", name="r")
        for kind in ["READ", "WRITE", "READWRITE", "READWRITE"]:
            permit(s, "r", kind, key, end)
            s.call("RoleGet", role="r")
            s.call("AuthStatus")
        for revoked_end in ["z", end, end]:
            s.call("RoleRevokePermission", role="r", key=key.encode(), range_end=revoked_end.encode())
            s.call("RoleGet", role="r")

    CASES.add(f"permissions: from {key!r} to {end!r}", run)


@CASES.case("permissions: are listed by key")
def sorted_permissions(s: Session) -> None:
    s.call("RoleAdd", name="r")
    for key, end in [("m", ""), ("b", "c"), (b"\xff", "\0"), ("a", "z")]:
        permit(s, "r", "READ", key, end)
    s.call("RoleGet", role="r")


@CASES.case("permissions: need a role and a permission")
def missing_permission(s: Session) -> None:
    permit(s, "none", "READ", "a")
    s.call("RoleRevokePermission", role="none", key=b"a")
    s.call("RoleAdd", name="r")
    s.call("RoleGrantPermission", name="r")


@CASES.case("switch: logins need root with the role root, and are switched twice without harm")
def switch(s: Session) -> None:
    s.call("AuthDisable")
    s.call("AuthEnable")
    add_user(s, "root")
    s.call("AuthEnable")
    s.call("UserGrantRole", user="root", role="root")
    s.call("AuthStatus")
    s.call("AuthEnable")
    log_in(s, "root")
    for method in ["AuthEnable", "AuthDisable", "AuthDisable"]:
        s.call(method)
        s.call("AuthStatus")


@CASES.case("switch: while logins are off nobody logs in, and a token is ignored")
def off(s: Session) -> None:
    add_user(s, "u")
    log_in(s, "u")
    s.metadata = (("token", "nonsense"),)
    s.put("a")
    s.get("a")


@CASES.case("switch: switching off voids the tokens")
def voided(s: Session) -> None:
    switch_on(s)
    s.call("AuthDisable")
    s.call("AuthEnable")
    s.get("a")


@CASES.case("root: stays while logins are on", later=ROOT_SHOWN)
def root_stays(s: Session) -> None:
    s.call("RoleAdd", name="root")
    switch_on(s)
    s.call("UserDelete", name="root")
    s.call("RoleDelete", role="root")
    s.call("UserRevokeRole", name="root", role="root")
    s.call("RoleGet", role="root")
    add_user(s, "deputy", "root")
    log_in(s, "deputy")
    s.put("a")
    s.call("UserRevokeRole", name="deputy", role="root")
    s.put("a")


@CASES.case("login: an unknown user and a wrong password read alike")
def wrong(s: Session) -> None:
    switch_on(s)
    for name, password in [("root", "wrong"), ("root", ""), ("nobody", PASSWORD), ("", ""), ("root", PASSWORD + "\0more")]:
        s.call("Authenticate", name=name, password=password)


@CASES.case("login: with an empty password, and as a user without one")
def empty(s: Session) -> None:
    s.call("UserAdd", name="empty")
    s.call("UserAdd", name="without", options=pb.UserAddOptions(no_password=True))
    switch_on(s)
    for name in ["empty", "without"]:
        for password in ["", PASSWORD]:
            s.call("Authenticate", name=name, password=password)


@CASES.case("login: a password has up to 72 bytes")
def long_password(s: Session) -> None:
    for length in [72, 73]:
        s.call("UserAdd", name=f"u{length}", password="p" * length)
    s.call("UserAdd", name="umlauts", password="ä" * 36)
    switch_on(s)
    for name, password in [("u72", "p" * 71), ("u72", "p" * 72), ("umlauts", "ä" * 36), ("umlauts", "ö" * 36)]:
        s.call("Authenticate", name=name, password=password)


for method, fields in [("UserChangePassword", {"password": "another one"}), ("UserDelete", {})]:

    def run(s: Session, method: str = method, fields: dict = fields) -> None:
        add_user(s, "u", "root")
        switch_on(s)
        log_in(s, "u")
        s.call(method, name="u", **fields)
        s.get("a")
        for password in [PASSWORD, "another one"]:
            log_in(s, "u", password)
            s.get("a")

    CASES.add(f"login: {method} voids the token", run)


@CASES.case("token: is taken from either header, and a bad one is refused")
def headers(s: Session) -> None:
    switch_on(s)
    [(_, token)] = s.metadata
    for metadata in [{"authorization": token}, {"token": "nonsense"}, {"token": "nonsense", "authorization": token}, {}]:
        s.metadata = tuple(metadata.items())
        s.get("a")
        s.put("a")
