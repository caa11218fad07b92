"""The *tag* that ends the names of a person's keys. It follows from the person's id.

A removal retires the tag. So a newcomer with the same id gets other names and ids, and owns nothing of the former's.
"""

import hashlib
from collections.abc import Container
from typing import Final

TAG_CHARS: Final = 10


def tags_of(person_id: str, retired: Container[str]) -> list[str]:
    """The tags of all people who have had this id. The last one is the present person's."""
    tags = [_hashed(person_id)]
    while tags[-1] in retired:
        tags.append(_hashed(f"{person_id}\0{len(tags)}"))
    return tags


def _hashed(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:TAG_CHARS]
