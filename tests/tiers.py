"""A pytest plugin that marks every test as `slow` unless `first_tier.txt` lists it. `make test` runs the others."""

from pathlib import Path

import pytest

TESTS = Path(__file__).parent
START_FIRST = (TESTS / "released", TESTS / "soak")
"""These tests take long and mostly wait. At the end of a run they would leave the cores idle."""


def read_list(text: str) -> dict[Path, list[str]]:
    """Each listed file, with the names of its tests. No names mean all tests."""
    listed: dict[Path, list[str]] = {}
    for line in text.splitlines():
        if line.startswith(" "):
            listed[next(reversed(listed))].append(line.strip())
        elif line and not line.startswith("#"):
            assert TESTS / line not in listed, f"{line} is listed twice"
            listed[TESTS / line] = []
    return listed


FIRST_TIER = read_list((TESTS / "first_tier.txt").read_text(encoding="utf-8"))


def pytest_ignore_collect(collection_path, config):
    """`make test` does not import the files of which it would run nothing."""
    is_unlisted = collection_path.match("test_*.py") and collection_path not in FIRST_TIER
    return True if is_unlisted and config.option.markexpr.startswith("not slow") else None


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """This runs before `-m` selects. A test that copies a database for each case keeps only its first case."""
    early = {path for path in {item.path for item in items} if any(map(path.is_relative_to, START_FIRST))}
    items.sort(key=lambda item: item.path not in early)
    copying = set()
    for item in items:
        names = FIRST_TIER.get(item.path)
        if names is None or (names and item.originalname not in names) or item.get_closest_marker("long"):
            item.add_marker(pytest.mark.slow)
        elif "migrated_postgres_url" in item.fixturenames and not item.get_closest_marker("slow"):
            if item.function in copying:
                item.add_marker(pytest.mark.slow)
            copying.add(item.function)
