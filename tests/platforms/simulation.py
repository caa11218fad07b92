"""Makes Linux look like macOS or Windows to Quartet. `simulate` installs this file as `sitecustomize`.

Quartet's modules import stand-ins for `sys`, `os`, `socket` and the others, which lack what the platform lacks. Trio
and the other libraries get the real modules, because they still run on the kernel of Linux.

Simulated macOS also has F_FULLFSYNC, no /proc and /sys, socket paths of at most 103 bytes, 256 open files under an
infinite hard limit, and no signal to a child whose parent dies.
"""

import builtins
import errno
import fcntl
import json
import os
import resource
import subprocess
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

PACKAGES = ("host", "plugins", "quartet", "quartet_raft")
# From sys/fcntl.h, sys/un.h and sys/syslimits.h of macOS, and from its `ulimit -n`.
F_FULLFSYNC = 51
SOCKET_PATH_BYTES_MAX = 103
OPEN_MAX = 10_240
DESCRIPTORS_DEFAULT = 256
WRITE_THROUGH = "wal_sync_method=fsync_writethrough"


class StandIn:
    """A module without the `lacking` names, and with some members replaced."""

    def __init__(self, module: ModuleType, lacking: list[str], replaced: dict[str, Any]) -> None:
        vars(self).update(replaced, _module=module, lacking_names=frozenset(lacking))

    def __getattr__(self, name: str) -> Any:
        if name in self.lacking_names:
            raise AttributeError(f"module {self._module.__name__!r} has no attribute {name!r}")
        return getattr(self._module, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._module, name, value)


def install() -> None:
    """Simulate the platform that `platform.json` beside this file describes."""
    described = json.loads(Path(__file__).with_name("platform.json").read_text())
    lacking = described["lacking"] | {"sys": []}
    replaced: dict[str, dict[str, Any]] = {"sys": {"platform": described["platform"]}}
    if described["platform"] == "darwin":
        replaced |= _members_of_macos()
        _behave_like_macos()
    real_import = builtins.__import__

    def import_there(name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> Any:
        module = real_import(name, globals, locals, fromlist, level)
        if level or name not in lacking or ((globals or {}).get("__package__") or "").split(".")[0] not in PACKAGES:
            return module
        if lacking[name] is None:
            raise ModuleNotFoundError(f"No module named {name!r}", name=name)
        return StandIn(module, lacking[name], replaced.get(name, {}))

    builtins.__import__ = import_there


def _note(event: str) -> None:
    """Record an event for the test."""
    with Path(__file__).with_name("events").open("a") as file:
        file.write(f"{event}\n")


def _members_of_macos() -> dict[str, dict[str, Any]]:
    def control(descriptor: int, command: int, *more: Any) -> Any:
        if command != F_FULLFSYNC:
            return fcntl.fcntl(descriptor, command, *more)
        _note("F_FULLFSYNC")
        return os.fsync(descriptor)

    def refuse_ioctl(*_: Any) -> None:
        raise OSError(errno.ENOTTY, os.strerror(errno.ENOTTY))

    def execute(program: str, words: list[str]) -> None:
        # Postgres for Linux refuses this value.
        os.execv(program, ["wal_sync_method=fsync" if word == WRITE_THROUGH else word for word in words])

    def set_limit(kind: int, limits: tuple[int, int]) -> None:
        if not 0 <= limits[0] <= OPEN_MAX:
            raise ValueError("current limit exceeds maximum limit")
        hard = resource.getrlimit(kind)[1]
        resource.setrlimit(kind, (min(limits[0], hard), hard))

    return {
        "fcntl": {"F_FULLFSYNC": F_FULLFSYNC, "fcntl": control, "ioctl": refuse_ioctl},
        "os": {"fsync": lambda _: _note("fsync"), "execv": execute},
        "resource": {
            "getrlimit": lambda kind: (resource.getrlimit(kind)[0], resource.RLIM_INFINITY),
            "setrlimit": set_limit,
        },
    }


def _behave_like_macos() -> None:
    def is_of_linux(path: Any) -> bool:
        return isinstance(path, str | Path) and f"{path}/".startswith(("/proc/", "/sys/"))

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in ("open", "os.scandir", "os.listdir") and is_of_linux(arguments[0]):
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), arguments[0])
        if event in ("socket.bind", "socket.connect") and isinstance(arguments[1], str | bytes):
            path = os.fsencode(arguments[1])
            if len(path) > SOCKET_PATH_BYTES_MAX or path.startswith(b"\0"):
                raise OSError("AF_UNIX path too long")

    def start(process: Any, words: Any, *more: Any, **options: Any) -> None:
        # Python ignores `sitecustomize` with these options, so this file runs the script.
        if words[1:3] == ["-I", "-S"]:
            words = [*words[:3], __file__, *words[3:]]
        if WRITE_THROUGH in words:
            _note(WRITE_THROUGH)
        real_start(process, words, *more, **options)

    real_exists, real_start = Path.exists, subprocess.Popen.__init__
    Path.exists = lambda path, **options: not is_of_linux(path) and real_exists(path, **options)
    subprocess.Popen.__init__ = start
    sys.addaudithook(audit)
    resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS_DEFAULT, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))


if __name__ == "sitecustomize":
    install()
elif __name__ == "__main__":
    install()
    del sys.argv[0]
    exec(Path(sys.argv[0]).read_text(), {"__name__": "__main__", "__package__": PACKAGES[0]})
