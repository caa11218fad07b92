"""A key's id, which the code calls its `tenant`. Files, responses and spend belong to the id, not to the name."""

from typing import Final

SEPARATOR: Final = "~"
"""An id is the key's name. If an earlier key had that name, this character and a suffix follow. No name has it."""


def name_of(key_id: str) -> str:
    """The name of the key with this id."""
    return key_id.partition(SEPARATOR)[0]


def tag_in(key_id: str) -> str:
    """The end of a key's name, which is a tag if a person owns the key. See `keys/tags.py`."""
    return name_of(key_id).rpartition(".")[2]
