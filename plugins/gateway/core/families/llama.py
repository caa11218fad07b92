"""Meta's Llama models."""

from typing import Final

from plugins.gateway.core.descriptions import Family

OUTPUT_MAX: Final = {r"meta\.llama": 8192}
"""The output limit that Amazon documents for them, by a pattern in the model's name."""

FAMILY: Final = Family()
