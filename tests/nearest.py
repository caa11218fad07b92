"""Chooses the test files that are nearest to what changed, for `make test-nearest`.

    python -m tests.nearest [BASE]

prints their paths. The standard error stream says what counts as changed, and how many tests are left out.
docs/development/testing.md has the rules.
"""

import hashlib
import itertools
import re
import subprocess
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from tests.durations import Cost, read_costs

ROOT = Path(__file__).parents[1]
SHARE = 1 / 24
"""The budget, as a share of the recorded seconds. So the choice does not depend on the machine that recorded them."""
FILE_SHARE_MAX = 1 / 4
"""Of the budget. One worker runs all tests of a file, and the others would wait for it."""
UNRECORDED = Cost(seconds=20)
RECENT_HOURS = 4
NAMED_MAX = 8
SYSTEMS = {"frontrow", "raft", "liveboard", "gateway"}


def _git(root: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False).stdout.strip()


def base_of(root: Path) -> str:
    """The commit after which the changes begin, or "" if git knows none."""
    pushed = _git(root, "merge-base", "HEAD", "origin/HEAD")
    if pushed and _git(root, "diff", "--name-only", pushed):
        return pushed
    # A new clone does not know which of its commits are new.
    last_s = _git(root, "log", "-1", "--format=%ct")
    return last_s and _git(root, "rev-list", "-1", f"--before=@{int(last_s) - RECENT_HOURS * 3600}", "HEAD")


def changed_since(root: Path, base: str) -> list[str]:
    """The paths of all files that differ from `base`, also deleted and uncommitted ones."""
    differing = _git(root, "diff", "--name-only", "--no-renames", "-z", base)
    new = _git(root, "ls-files", "--others", "--exclude-standard", "-z")
    return sorted(filter(None, f"{differing}\0{new}".split("\0")))


def _words(path: str) -> set[str]:
    if path.endswith(".md"):
        return {"manual"}
    words = {word.removesuffix("s") for word in re.split(r"[^a-z0-9]+", path.rpartition(".")[0].lower())}
    return words - {"", "test", "plugin", "quartet", "init"} | ({"browser"} if path.startswith("web/") else set())


def _mentions(path: str) -> tuple[str, ...]:
    """The ways in which a test imports or opens the file."""
    if not path.endswith(".py"):
        return (path, f'"{Path(path).name}"')
    module = path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    return (f"{module} import", f'{module}"', " import ".join(module.rsplit(".", 1)) + "\n")


def _near(path: str, texts: Mapping[str, str], costs: Mapping[str, Cost]) -> list[str]:
    """The test files that have to do with a changed file: the nearest first, and among equals the cheapest."""
    words, mentions = _words(path), _mentions(path)
    nearness = {}
    for file, text in texts.items():
        shared = words & _words(file)
        is_same_system = not words & SYSTEMS or bool(shared & SYSTEMS)
        nearness[file] = len(shared) * is_same_system + 2 * any(mention in text for mention in mentions)
    return sorted(filter(nearness.get, texts), key=lambda file: (-nearness[file], costs[file].seconds))


def in_order(changed: Iterable[str], texts: Mapping[str, str], costs: Mapping[str, Cost], seed: str) -> list[str]:
    """All test files: the changed ones, the near ones, then the others in an order that `seed` chooses.

    Each changed file gets an equal share of the time, so a large change in one package does not hide a small one.
    """
    ranks = {file: (2, hashlib.sha256(f"{seed}{file}".encode()).hexdigest()) for file in texts}
    for path in changed:
        if path in texts:
            ranks[path] = (0, costs[path].seconds)
            continue
        near = _near(path, texts, costs)
        for file, spent_s in zip(near, itertools.accumulate(costs[file].seconds for file in near), strict=True):
            ranks[file] = min(ranks[file], (1, spent_s))
    return sorted(texts, key=ranks.__getitem__)


def within(files: Iterable[str], costs: Mapping[str, Cost], budget_s: float) -> list[str]:
    """As many of the files as fit, taken in their order."""
    chosen, left_s = [], budget_s
    for file in files:
        if costs[file].seconds <= min(left_s, budget_s * FILE_SHARE_MAX):
            chosen.append(file)
            left_s -= costs[file].seconds
    return chosen


def main(base: str = "", root: Path = ROOT) -> None:
    if base and not _git(root, "rev-parse", "--verify", "--quiet", f"{base}^{{commit}}"):
        sys.exit(f"{base} is not a commit of this checkout. BASE names the last commit before your changes.")
    base = base or base_of(root)
    changed = changed_since(root, base) if base else []
    recorded = read_costs(root / "tests" / "durations.json")
    paths = {path.relative_to(root).as_posix(): path for path in sorted((root / "tests").rglob("test_*.py"))}
    costs = {file: recorded.get(file, UNRECORDED) for file in paths}
    texts = {
        file: path.read_text(encoding="utf-8")
        for file, path in paths.items()
        if costs[file].tests or file in changed or file not in recorded
    }
    budget_s = SHARE * sum(cost.seconds for cost in recorded.values())
    chosen = within(in_order(changed, texts, costs, _git(root, "rev-parse", "HEAD")), costs, budget_s)
    print("\n".join(sorted(chosen)))

    left_out = {file: cost.long_tests + cost.tests * (file not in chosen) for file, cost in costs.items()}
    lines = [
        f"{len(changed)} files changed since {base[:12]}." if base else "NOT RUN: git cannot tell what has changed",
        f"Running about {sum(costs[file].tests for file in chosen):,} further tests in {len(chosen)} files.",
        f"NOT RUN: {sum(left_out.values()):,} tests in {sum(map(bool, left_out.values()))} files: make test-all",
    ]
    if own := [file for file in changed if left_out.get(file) or (file in texts and file not in chosen)]:
        more = f" and {len(own) - NAMED_MAX} more" if len(own) > NAMED_MAX else ""
        lines.append(f"NOT RUN: among them, tests of changed files: pytest {' '.join(own[:NAMED_MAX])}{more}")
    print("\n".join(lines), file=sys.stderr)


if __name__ == "__main__":
    main(*sys.argv[1:])
