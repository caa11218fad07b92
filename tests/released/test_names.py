"""The documented names of the last release are still in their modules, and take the same arguments."""

import shutil
import subprocess
import sys

import pytest

from tests.released import interface


def test_every_released_name_and_public_signature_is_kept():
    assert list(interface.breaks()) == []


NEW_RELEASE = {
    "host/__init__.py": "",
    "host/api.py": """
class Tide:
    def height(self, at): ...
    def calibrate(self): ...
def helper(): ...
""",
    "host/hookspecs.py": "def quartet_tide(ctx): ...",
    "host/moon.py": "def phase(): ...\ndef orbit(): ...",
    "host/inner.py": "def height(): ...",
    "docs/plugins/hooks.md": "`host.api` has `Tide`, with `height(at)`. Hook: `quartet_tide`. No helper, `orbit`.",
    "docs/plugins/extending.md": "```python\nfrom host.moon import phase\n```",
    "docs/development/architecture.md": "`host.inner` has `height`, and `host.api` has `helper`.",
}


def test_release_pins_only_what_its_manual_documents(tmp_path):
    for name, text in NEW_RELEASE.items():
        file = tmp_path / "release" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    # The program writes beside itself. Without site-packages, nothing leads to this checkout's `host`.
    program = shutil.copy(interface.__file__, tmp_path)
    subprocess.run([sys.executable, "-P", "-S", program, tmp_path / "release"], check=True)
    names = (tmp_path / "names.txt").read_text().splitlines()
    assert names == ["host.api Tide", "host.hookspecs quartet_tide", "host.moon phase"]
    assert (tmp_path / "signatures.txt").read_text().splitlines() == [
        "host.api:Tide\tdef",
        "host.api:Tide.height\tdef\tself\tat",
        "host.hookspecs:quartet_tide\tdef\tctx",
        "host.moon:phase\tdef",
    ]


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
