"""Former names of the replicas' comparison."""

from typing import Final

from quartet_raft.digests import Relation

ALIKE: Final = (Relation.EQUAL,)
JSON_BYTES_MAX: Final = 8 * 2**20
UNPACKED_BYTES_MAX: Final = 64 * 2**20

is_reordered: Final = property(lambda self: self.is_incomparable)
