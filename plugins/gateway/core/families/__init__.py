"""One module per family of models, each with a `FAMILY`. Translation imports a family's further facts by their names.

A family's patterns also match its later versions, which get the rules of the newest known one.
"""

from functools import cache

from plugins.gateway.core.descriptions import Family, OutputLimit, records_in


@cache
def families() -> tuple[Family, ...]:
    """All families. No model belongs to two, so their order means nothing."""
    return tuple(records_in(__name__, "FAMILY").values())


@cache
def output_limits() -> tuple[OutputLimit, ...]:
    """The `output_limits` of all families."""
    return tuple(limit for family in families() for limit in family.output_limits)
