"""Merges concurrent edits of a mark's text: a sequence CRDT over runs of letters.

A letter's id is its operation and its index there. New letters follow the letter that they were typed after, latest
first, so one person's typing stays together. A deleted letter stays as a tombstone. `web/liveboard/core/words.js` is
the same in JavaScript.
"""

from collections.abc import Iterable, Iterator

from plugins.liveboard.core.ids import OpId
from plugins.liveboard.core.properties import Write

Run = tuple[OpId, int, int]
"""Letters of an operation, from the first to before the last."""
Letter = tuple[OpId, int, str]
"""The operation that brought a letter, its index there, and the letter."""


def merge_text(mark: OpId, text: str, writes: Iterable[tuple[OpId, Write, bool]]) -> str:
    """The words of a mark that was made with `text`.

    `writes` are in the board's order, each with whether it counts: the letters of one that does not are places only.
    """
    return "".join(letter for _, _, letter in merge_letters(mark, text, writes))


def merge_letters(mark: OpId, text: str, writes: Iterable[tuple[OpId, Write, bool]]) -> Iterator[Letter]:
    """The letters of `merge_text`, with their ids."""
    letters: dict[OpId, list[str]] = {mark: list(text)}
    gone: dict[OpId, set[int]] = {}
    behind: dict[tuple[OpId, int], list[Run]] = {}
    for id, write, counts in writes:
        own = letters[id] = []
        for insert in write.inserts:
            first = len(own)
            own += insert.text
            behind.setdefault((OpId(insert.site, insert.seq), insert.at), []).append((id, first, len(own)))
        if counts:
            for cut in write.cuts:
                gone.setdefault(OpId(cut.site, cut.seq), set()).update(range(cut.start, cut.start + cut.length))
        else:
            gone.setdefault(id, set()).update(range(len(own)))
    line: list[Run] = [(mark, 0, len(letters[mark])), *behind.get((mark, 0), ())]
    while line:
        id, at, end = line.pop()
        if at == end:
            continue
        if at not in gone.get(id, ()):
            yield id, at, letters[id][at]
        line.append((id, at + 1, end))
        line += behind.get((id, at + 1), ())
