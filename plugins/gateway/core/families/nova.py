"""Amazon's Nova models."""

import re
from typing import Final

from plugins.gateway.core.descriptions import Family, OutputLimit

NAME: Final = "nova"
"""A part of each model's id."""
THINKING: Final = re.compile(r"amazon\.nova-([2-9]|1\d)")
"""These models take an effort (Amazon, "Extended thinking in Amazon Nova 2")."""
_GUIDE: Final = "Amazon's user guide to Nova"

FAMILY: Final = Family(
    output_limits=(
        OutputLimit(models="nova-2", tokens=64_000, source=_GUIDE),
        OutputLimit(models="nova-(pro|lite|micro)", tokens=10_000, source=_GUIDE),
    ),
)
