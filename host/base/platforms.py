"""Refuses Windows, and lifts a low limit of open files. This module loads on every platform."""

import sys

WINDOWS_REFUSAL = "Quartet does not run on Windows. Use WSL: https://learn.microsoft.com/windows/wsl/install"
MACOS_DESCRIPTORS_MAX = 10_240
"""OPEN_MAX: the limit of open files that every macOS accepts, although its hard limit is infinite (setrlimit(2))."""
_DESCRIPTORS_MAX = 65_536
"""A container's hard limit can be a billion, and some programs close every possible descriptor when they start."""


def is_windows() -> bool:
    """Whether this is Windows itself. WSL counts as Linux."""
    return sys.platform == "win32"


def raise_descriptor_limit() -> None:
    """Allow this process and its children more open files than the usual 1,024, or 256 on macOS."""
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = MACOS_DESCRIPTORS_MAX if sys.platform == "darwin" else _DESCRIPTORS_MAX
    if hard != resource.RLIM_INFINITY:
        wanted = min(hard, wanted)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
