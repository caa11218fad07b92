"""The modules that moved to `quartet_raft`. `quartet.aliases` imports them under their earlier names."""

from typing import Final

from quartet import moved
from quartet.aliases import install as install

MOVED: Final = {old: new for old, new in moved.MOVED.items() if new.startswith("quartet_raft.")}
