"""The commands that install a given major version of PostgreSQL on this machine."""

import platform

# By ID or ID_LIKE in /etc/os-release (freedesktop.org/software/systemd/man/os-release.html).
_COMMANDS = {
    "debian": "apt install postgresql-{major} (should apt not have it: apt install postgresql-common && "
    "/usr/share/postgresql-common/pgdg/apt.postgresql.org.sh, then again)",
    "fedora": "dnf install postgresql{major}-server (from the repository of yum.postgresql.org)",
    "alpine": "apk add postgresql{major}",
}
_MACOS = "brew install postgresql@{major}"
_ELSEWHERE = "install PostgreSQL {major} from postgresql.org/download"


def how_to_install(major: int) -> str:
    """The command of this system's package manager, or where to find a package."""
    if platform.system() == "Darwin":
        return _MACOS.format(major=major)
    try:
        release = platform.freedesktop_os_release()
    except OSError:
        release = {}
    kinds = [release.get("ID", ""), *release.get("ID_LIKE", "").split()]
    command = next((_COMMANDS[kind] for kind in kinds if kind in _COMMANDS), _ELSEWHERE)
    return command.format(major=major)
