"""Reads a container's user, variables and limits from /proc and its control group, so the image needs no shell."""

import os
import re
from pathlib import Path

from facts import UNKNOWN, Aspect, ContainerFacts

CGROUPS = Path("/sys/fs/cgroup")
CAPABILITIES = """CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST
    NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME
    SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF
    CHECKPOINT_RESTORE""".split()
STATUS_FIELDS = ("Uid", "Gid", "Groups", "Umask", "NoNewPrivs", "Seccomp", "Cpus_allowed_list")
# The files of both versions of control groups. A machine has only some of them.
CGROUP_LIMITS = """memory.limit_in_bytes memory.memsw.limit_in_bytes memory.soft_limit_in_bytes memory.max memory.swap.max memory.low
    cpu.cfs_quota_us cpu.shares cpu.max cpu.weight pids.max""".split()


def command_of(pid: int) -> str:
    """The process's arguments, with spaces between them."""
    return Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ").strip()


def cgroup_folder(pid: int, controller: str) -> Path:
    """The folder of the process's control group for `memory`, `cpu` or `pids`."""
    groups = [line.split(":", 2) for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines()]
    for _, controllers, path in groups:
        if controller in controllers.split(","):
            return CGROUPS / controller / path.lstrip("/")
    return CGROUPS / groups[-1][2].lstrip("/")


def process_facts(pid: int, configured: list[str]) -> ContainerFacts:
    """The facts of a container's first process. `configured` are the variables that its engine reports."""
    folder = Path(f"/proc/{pid}")
    status = {name: value.split() for name, _, value in (line.partition(":") for line in (folder / "status").read_text().splitlines())}
    facts: ContainerFacts = {(Aspect.PROCESS, name): " ".join(dict.fromkeys(status[name])) for name in STATUS_FIELDS}
    facts[Aspect.PROCESS, "command"] = command_of(pid)
    facts[Aspect.PROCESS, "directory"] = os.readlink(folder / "cwd")
    facts[Aspect.PROCESS, "privileges"] = "some" if int(status["CapEff"][0], 16) else "none"
    facts[Aspect.PROCESS, "input"] = _kind_of_input(folder / "fd/0")
    facts |= {(Aspect.CAPABILITY, name): "allowed" for bit, name in enumerate(CAPABILITIES) if int(status["CapBnd"][0], 16) >> bit & 1}

    variables = (folder / "environ").read_text(errors="replace").split("\0")
    # Servers such as nginx write their title over the variables.
    if not any(variable.startswith("PATH=") for variable in variables):
        # Docker adds HOME and HOSTNAME at the start, and reports them only if the project or the image sets them.
        variables = [f"HOME={UNKNOWN}", f"HOSTNAME={UNKNOWN}", *configured]
    facts |= {(Aspect.VARIABLE, name): value for name, has_value, value in (each.partition("=") for each in variables) if has_value}

    for name, soft, hard in re.findall(r"(?m)^Max (.+?)  +(\w+) +(\w+)", (folder / "limits").read_text()):
        facts[Aspect.LIMIT, name] = f"{soft}:{hard}"
    for name in CGROUP_LIMITS:
        if (file := cgroup_folder(pid, name.partition(".")[0]) / name).exists():
            facts[Aspect.LIMIT, name] = file.read_text().strip()
    return facts


def _kind_of_input(descriptor: Path) -> str:
    target = os.readlink(descriptor) if descriptor.is_symlink() else "closed"
    return "terminal" if "/pts/" in target else target.partition(":")[0]
