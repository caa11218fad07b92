"""The names of each release are still in their modules, and the public ones take the same arguments."""

import subprocess
import sys

import pytest

from tests.released import interface


def test_every_released_name_and_public_signature_is_kept():
    # In a process of its own, since the import of an old name changes `sys.modules`.
    done = subprocess.run([sys.executable, "-P", interface.__file__], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == []


def signature(source):
    scope = {}
    exec(f"from dataclasses import dataclass\n{source}", scope)
    return interface.signature_of(scope["f"])


@pytest.mark.parametrize(
    ("released", "today", "reason"),
    [
        ("def f(a, b=1): ...", "def f(a, b=1, c=2, *, d=3): ...", None),
        ("def f(a, *, b, c): ...", "def f(a=0, c=1, b=2, **more): ...", None),
        ("def f(a, /): ...", "def f(b): ...", None),
        ("def f(*a, **b): ...", "def f(*c, d=1, **e): ...", None),
        ("@dataclass\nclass f: a: int", "@dataclass\nclass f: a: int; b: int = 0", None),
        ("@dataclass\nclass f: a: int = 0", "@dataclass\nclass f: b: int = 0; a: int = 0", "`a` has left its place"),
        ("def f(a): ...", "def f(*, a): ...", "`a` has left its place"),
        ("def f(a): ...", "def f(b): ...", "`a` is gone"),
        ("def f(a): ...", "def f(a, /): ...", "`a` is gone"),
        ("def f(**a): ...", "def f(): ...", "`**` is gone"),
        ("def f(*a): ...", "def f(b=1, *a): ...", "a new parameter takes the first of *args"),
        ("def f(a): ...", "def f(a, *, b): ...", "`b` is new and has no default"),
        ("def f(a=1): ...", "def f(a=2): ...", "the default of `a` was 1, and is 2"),
        ("def f(a=1): ...", "def f(a): ...", "the default of `a` was 1, and is missing"),
        ("def f(): ...", "async def f(): ...", "it was def, and is async"),
    ],
)
def test_compatible_addition_passes_and_a_break_fails(released, today, reason):
    assert interface.break_between(signature(released), signature(today)) == reason
