"""Meta's Llama models."""

from typing import Final

from plugins.gateway.core.descriptions import Family, OutputLimit

FAMILY: Final = Family(
    output_limits=(OutputLimit(models=r"meta\.llama", tokens=8192, source="Amazon's documentation of these models"),),
)
