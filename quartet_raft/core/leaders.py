"""Notices when a group's history has forked, by remembering who led each term.

Raft takes two entries with the same index and term for equal, because a term has only one leader. Nodes that start
from older copies of their folders have forgotten their votes, and can elect a second leader for a term. The logs then
differ for good, and Raft cannot see it. So each node draws a random *run* at every start, and notes the run that led
each term. Two nodes that know different runs for one term must not exchange messages.
"""

from collections.abc import Mapping
from typing import Final

TERMS_MAX: Final = 500
"""A node remembers the leaders of this many of the latest terms that had one."""


def forked_term(ours: Mapping[int, int], theirs: Mapping[int, int]) -> int:
    """The first term for which two nodes know different runs; 0 if there is none."""
    return min((term for term, run in theirs.items() if ours.get(term, run) != run), default=0)


def merged(ours: Mapping[int, int], theirs: Mapping[int, int]) -> dict[int, int]:
    """The latest terms of both. A node can hold entries of a term whose leader it never heard."""
    return dict(sorted({**ours, **theirs}.items())[-TERMS_MAX:])
