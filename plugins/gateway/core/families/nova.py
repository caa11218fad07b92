"""Amazon's Nova models. The source is Amazon's user guide to Nova."""

from typing import Final

from plugins.gateway.core.descriptions import Family

NAME: Final = "nova"
"""A part of each model's id."""
OUTPUT_MAX: Final = {"nova-2": 64_000, "nova-(pro|lite|micro)": 10_000}
"""The output limit, by a pattern in the model's name."""

FAMILY: Final = Family()
