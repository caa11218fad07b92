"""The benchmarks of the four systems."""

from benchmarks.catalogue.frontrow import FRONTROW
from benchmarks.catalogue.gateway import GATEWAY
from benchmarks.catalogue.liveboard import LIVEBOARD
from benchmarks.catalogue.raft import RAFT

__all__ = ["FRONTROW", "GATEWAY", "LIVEBOARD", "RAFT"]
