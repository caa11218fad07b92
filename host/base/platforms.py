"""Refuses Windows, and lifts the low limit of open files on macOS. This module loads on every platform."""

import sys

WINDOWS_REFUSAL = "Quartet does not run on Windows. Use WSL: https://learn.microsoft.com/windows/wsl/install"
MACOS_DESCRIPTORS_MAX = 10_240
"""OPEN_MAX: the limit of open files that every macOS accepts, although its hard limit is infinite (setrlimit(2))."""


def is_windows() -> bool:
    """Whether this is Windows itself. WSL counts as Linux."""
    return sys.platform == "win32"


def raise_descriptor_limit() -> None:
    """On macOS, allow this process and its children more open files than the default of 256."""
    if sys.platform == "darwin":
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        wanted = MACOS_DESCRIPTORS_MAX if hard == resource.RLIM_INFINITY else min(hard, MACOS_DESCRIPTORS_MAX)
        if soft != resource.RLIM_INFINITY and soft < wanted:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
