"""The rules that every feature must keep, applied to its costs at the two sizes."""

from typing import Final

from benchmarks.sweep.meter import Cost

STALL_S_MAX: Final = 0.05
GROWTH_MAX: Final = 3.0
"""How much more a feature may cost at ten times the size, if its request and answer have not grown."""
LINEAR_GROWTH_MAX: Final = 15.0
"""The same for bulk work, and for a request or an answer that has grown."""
CPU_NOISE_S: Final = 0.05
MEMORY_NOISE_MB: Final = 50.0
"""A feature may exceed its limits by these amounts."""
COMMAND_FLOORS_MAX: Final = 4.0


def is_stall(cost: Cost) -> bool:
    return cost.stall_s > STALL_S_MAX


def broken_rules(usual: Cost, large: Cost) -> list[str]:
    broken = []
    if is_stall(usual) or is_stall(large):
        broken.append("stall")
    has_grown = large.size > GROWTH_MAX * usual.size
    growth_max = LINEAR_GROWTH_MAX if large.is_bulk or has_grown else GROWTH_MAX
    if large.cpu_s > growth_max * usual.cpu_s + CPU_NOISE_S:
        broken.append("cost")
    if large.memory_mb > usual.memory_mb + MEMORY_NOISE_MB:
        broken.append("memory")
    if not usual.is_bulk and min(usual.command_floors, large.command_floors) > COMMAND_FLOORS_MAX:
        broken.append("imports")
    return broken
