"""All benchmarks, by what they measure."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, System
from benchmarks.catalogue.host import HOST
from benchmarks.catalogue.systems import FRONTROW, GATEWAY, LIVEBOARD, RAFT

__all__ = ["CATALOGUE", "SYSTEMS", "Beside", "Entry", "Measure", "System"]

SYSTEMS: Final = {
    "host": "The host",
    "frontrow": "FrontRow",
    "raft": "Raft lab",
    "liveboard": "Liveboard",
    "gateway": "LLM gateway",
}
"""The measured systems and their titles, in display order."""
CATALOGUE: Final = (*HOST, *FRONTROW, *RAFT, *LIVEBOARD, *GATEWAY)
