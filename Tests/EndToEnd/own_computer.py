"""A developer's computer for `make run`: a host with its own processes, mounts and /etc, and a user who has sudo there.

The user's home is closed to others. It holds a checkout in which installing and building do nothing, because the programs are built.
"""

import os
import shutil
import subprocess
from pathlib import Path

from container_harness import PROCESSES
from harness import ROOT
from hosts import Host
from waiting import wait_until

USER, UID = "ada", 4801
CHECKOUT = f"/home/{USER}/gulp"
# The first process stays, to collect the orphans. It shows fewer pids than its limit of processes, as a machine without systemd does.
BOOT = f"""
mount --bind "$1" home/{USER}/gulp/.build/release
mount --rbind home /home
while umount --lazy /run/netns 2>/dev/null; do :; done
for folder in /run /var/lib /dev/shm; do mount -t tmpfs -o mode=755 none $folder; done
mkdir /run/etc /run/etc.work
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc.work none /etc
rm -f /etc/resolv.conf; : >/etc/resolv.conf
echo "127.0.0.1 localhost $(hostname)" >/etc/hosts
sed -i '/^{USER}:/d' /etc/passwd /etc/group
echo '{USER}:*:{UID}:{UID}::/home/{USER}:/bin/bash' >>/etc/passwd
echo '{USER}:x:{UID}:' >>/etc/group
printf 'Defaults env_reset, use_pty\\n{USER} ALL=(ALL) NOPASSWD: ALL\\n' >/etc/sudoers
echo 0 >/proc/sys/net/ipv4/ip_forward
echo 0 >/proc/sys/net/ipv4/conf/all/accept_redirects
ip link add br0 type bridge
echo {PROCESSES} >/run/pid_max; mount --bind /run/pid_max /proc/sys/kernel/pid_max
findmnt --raw -o TARGET >/run/first-mounts
touch booted
sleep infinity & wait
"""
# Everything of which a run could leave something behind. The first mounts include those of other tests, which may vanish.
STATE = """ps -e -o comm= | grep -vxE 'bash|ps|grep' || true; pgrep -a bash | grep 'cluster/run[.]sh' || true
findmnt --raw -o TARGET | grep -vxFf /run/first-mounts || true; nft --stateless list ruleset; ip -4 route; ip -brief link | cut -d' ' -f1; ss -Hltun
cat /proc/sys/net/ipv4/{ip_forward,conf/all/accept_redirects}"""


class Computer:
    """Boots on `host`, with the programs of the folder `programs`."""

    def __init__(self, host: Host, programs: Path) -> None:
        self.host = host
        home = host.directory / "home" / USER
        self.checkout = home / "gulp"
        shutil.copytree(ROOT / "cluster", self.checkout / "cluster")
        shutil.copytree(ROOT / "Tests/Runner", self.checkout / "Tests/Runner")
        shutil.copy(ROOT / "Makefile", self.checkout)
        for step in ("install-deps.sh", "quick-swift"):
            (self.checkout / "cluster" / step).write_text("#!/bin/sh\n")
        (self.checkout / ".build/release").mkdir(parents=True)
        subprocess.run(["chown", "-R", f"{UID}:{UID}", home], check=True)
        home.chmod(0o700)
        enclosure = ["nsenter", f"--target={host.holder.pid}", "--net", "--uts", "unshare", "--pid", "--mount-proc", "--kill-child"]
        self.holder = host.processes.start([*enclosure, "bash", "-ec", BOOT, "init", programs.resolve()], "boot", cwd=host.directory)
        wait_until((host.directory / "booted").exists, "the computer to boot")

    def enter(self, uid: int) -> list[str]:
        """Returns the start of a command that runs in the checkout."""
        return [
            "nsenter", f"--target={self.holder.pid}", "--net", "--uts", "--mount", f"--pid=/proc/{self.holder.pid}/ns/pid_for_children",
            f"--setuid={uid}", f"--setgid={uid}", "env", "--default-signal", "-i", f"--chdir={CHECKOUT}", f"HOME=/home/{USER}",
            "PATH=/usr/bin:/bin" + ("" if uid else ":/usr/sbin"), "TERM=dumb", "MEGAMD_STABLE_FOR=0",
        ]  # fmt: skip

    def run(self, script: str, uid: int = UID, code: int = 0) -> str:
        """Runs a script that must end with `code`, and returns all that it has printed."""
        argv = [*self.enter(uid), "bash", "-ec", script]
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600)
        assert done.returncode == code, f"{script}\n{done.stdout}"
        return done.stdout

    def state(self) -> list[str]:
        """Lists the processes, mounts, packet rules, routes, links and listeners."""
        return self.run(STATE, uid=0).splitlines()


class Terminal:
    """A window with the user's shell, into which `command` is typed."""

    def __init__(self, computer: Computer, command: str) -> None:
        self.keyboard, device = os.openpty()
        processes = computer.host.processes
        self.screen: Path = processes.directory / f"terminal{len(processes.logs)}.log"
        processes.logs.append(self.screen)
        with open(self.screen, "wb") as screen:
            self.reader = subprocess.Popen(["cat"], stdin=self.keyboard, stdout=screen, stderr=subprocess.DEVNULL)
        argv = [*computer.enter(UID), "PS1=[prompt]", "setsid", "--ctty", "bash", "--norc", "--noediting", "-i"]
        self.shell = subprocess.Popen(argv, stdin=device, stdout=device, stderr=device)
        processes.running += [self.reader, self.shell]
        os.close(device)
        os.write(self.keyboard, f"{command}\n".encode())

    @property
    def text(self) -> str:
        """All that the window has shown."""
        return self.screen.read_text(errors="replace")

    def has_prompt(self) -> bool:
        """Whether the command has ended."""
        return self.text.count("[prompt]") > 1

    def expect(self, text: str) -> None:
        """Waits until the command has printed this."""
        wait_until(lambda: text in self.text or self.has_prompt(), f"the terminal to show {text!r}", seconds=600)
        assert text in self.text, self.text

    def interrupt(self) -> None:
        """Presses Ctrl-C, waits for the prompt, and closes the window."""
        os.write(self.keyboard, b"\x03")
        wait_until(self.has_prompt, "the prompt after Ctrl-C", seconds=600)
        self.close()

    def close(self) -> None:
        """Closes the window, whatever runs in it."""
        self.reader.kill()
        self.reader.wait()
        os.close(self.keyboard)
        self.shell.wait()
