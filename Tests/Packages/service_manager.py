"""Process 1 of a test's host: starts what the unit files say. systemd itself would need a machine of its own.

It reads from a unit what these tests are about: ExecStart, Environment, EnvironmentFile, User, Type=notify,
StateDirectory, KillMode and LimitNOFILE. `systemctl` on the host is this file again, as a client; the packages' scripts
call it. `start` and `restart` return at once.

    python3 service_manager.py                       as process 1
    systemctl start|stop|restart|enable|disable|is-active UNIT …
"""

import os
import pwd
import resource
import shlex
import signal
import socket
import subprocess
import sys
from pathlib import Path

CONTROL = "/run/service-manager"
STOP_SECONDS = 30


class Unit:
    """A unit file, read anew at each start."""

    def __init__(self, name):
        self.name = name
        self.process = None
        self.ready = None

    def read(self):
        settings = {}
        for line in Path("/lib/systemd/system", self.name).read_text().splitlines():
            if "=" in line and line[0] not in "#;":
                key, value = line.split("=", 1)
                settings.setdefault(key.strip(), []).append(value.strip())
        return settings

    def environment(self, settings):
        pairs = [pair for line in settings.get("Environment", []) for pair in shlex.split(line)]
        for file in settings.get("EnvironmentFile", []):
            path = Path(file.removeprefix("-"))
            if path.exists() or not file.startswith("-"):
                lines = [line for line in path.read_text().splitlines() if "=" in line and line[0] not in "#;"]
                pairs += [f"{name}={value.strip(chr(34))}" for name, value in (line.split("=", 1) for line in lines)]
        return dict(pair.split("=", 1) for pair in pairs)

    def start(self):
        if self.is_running():
            return
        settings = self.read()
        user = pwd.getpwnam(settings.get("User", ["root"])[-1])
        for name in settings.get("StateDirectory", []):
            path = Path("/var/lib", name)
            path.mkdir(exist_ok=True)
            if path.stat().st_uid != user.pw_uid:
                subprocess.run(["chown", "-R", f"{user.pw_uid}:{user.pw_gid}", path], check=True)
        environment = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
        environment |= self.environment(settings)
        command = []
        for word in shlex.split(settings["ExecStart"][-1]):
            command += environment.get(word[1:], "").split() if word.startswith("$") else [word]
        if settings.get("Type") == ["notify"]:
            environment["NOTIFY_SOCKET"] = f"/run/notify-{self.name}"
            Path(environment["NOTIFY_SOCKET"]).unlink(missing_ok=True)
            self.ready = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
            self.ready.bind(environment["NOTIFY_SOCKET"])
            os.chmod(environment["NOTIFY_SOCKET"], 0o777)
        # As close to the unit's as this machine allows, as systemd does it.
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        limits = [min(int(number), most) for number in settings.get("LimitNOFILE", ["1024"])[-1].split(":")]

        def become():
            resource.setrlimit(resource.RLIMIT_NOFILE, (limits[0], limits[-1]))
            os.initgroups(user.pw_name, user.pw_gid)
            os.setgid(user.pw_gid)
            os.setuid(user.pw_uid)

        with open(f"/var/log/{self.name}.log", "a") as log:
            self.process = subprocess.Popen(
                command,
                env=environment,
                cwd="/",
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                preexec_fn=become,
                start_new_session=True,
            )

    def stop(self):
        if not self.is_running():
            return
        ended = [self.process.pid]
        if self.read().get("KillMode") != ["process"]:
            ended += descendants(self.process.pid)
        for pid in ended:
            os.kill(pid, signal.SIGTERM)
        try:
            self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def is_active(self):
        while self.ready:
            try:
                if b"READY=1" in self.ready.recv(4096):
                    self.ready = None
            except BlockingIOError:
                return False
        return self.is_running()


def descendants(pid):
    found = []
    for children in Path(f"/proc/{pid}/task").glob("*/children"):
        for child in children.read_text().split():
            found += [int(child), *descendants(child)]
    return found


def answer(units, words):
    """What `systemctl` exits with."""
    action, names = words[0], words[1:]
    if action == "is-enabled":
        return 0 if all(Path("/etc/systemd/system/multi-user.target.wants", name).exists() for name in names) else 1
    for name in names:
        link = Path("/etc/systemd/system/multi-user.target.wants", name)
        if action in ("enable", "disable"):
            link.unlink(missing_ok=True)
        if action == "enable":
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(f"/lib/systemd/system/{name}")
        unit = units.setdefault(name, Unit(name))
        if action == "is-active" and not unit.is_active():
            return 3
        if action in ("stop", "restart"):
            unit.stop()
        if action in ("start", "restart"):
            unit.start()
    return 0


def reap(units):
    """Ends the zombies that processes leave to process 1, but not those that a unit waits for."""
    mine = {unit.process.pid for unit in units.values() if unit.process}
    while (ended := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)) and ended.si_pid not in mine:
        os.waitpid(ended.si_pid, 0)
    for unit in units.values():
        unit.is_running()


def serve():
    units = {}
    control = socket.socket(socket.AF_UNIX)
    control.bind(CONTROL)
    control.listen()
    control.settimeout(0.2)
    while True:
        try:
            reap(units)
        except ChildProcessError:
            pass
        try:
            connection = control.accept()[0]
        except TimeoutError:
            continue
        with connection:
            try:
                result = answer(units, connection.recv(4096).decode().split()), ""
            except Exception as error:  # a unit that cannot be read or started
                result = 1, repr(error)
            connection.sendall("{} {}".format(*result).encode())


def ask(words):
    control = socket.socket(socket.AF_UNIX)
    control.connect(CONTROL)
    control.sendall(" ".join(word for word in words if not word.startswith("-")).encode())
    result, complaint = control.recv(4096).decode().split(" ", 1)
    if "is-enabled" in words:
        print("enabled" if result == "0" else "disabled")
    if complaint:
        print(f"systemctl: {complaint}", file=sys.stderr)
    sys.exit(int(result))


if __name__ == "__main__":
    ask(sys.argv[1:]) if len(sys.argv) > 1 else serve()
