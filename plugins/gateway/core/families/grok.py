"""xAI's Grok models."""

from typing import Final

from plugins.gateway.core.descriptions import Family, Rule
from plugins.gateway.core.model_rules import PENALTIES, THREE_EFFORTS, Accepted

_GUIDE: Final = 'xAI, "Reasoning"'


def _thinking(efforts: tuple[str, ...] | None) -> Accepted:
    """The penalties are errors at a model that thinks."""
    return Accepted(dropped=PENALTIES, efforts=efforts, thinks=True)


FAMILY: Final = Family(
    rules=(
        Rule(models=r"grok-3-mini", accepted=_thinking(efforts=("low", "high")), source=_GUIDE),
        Rule(models=r"grok-4\.20-multi-agent", accepted=_thinking(efforts=(*THREE_EFFORTS, "xhigh")), source=_GUIDE),
        Rule(models=r"grok-(4(?!\.)|4\.1|4\.20|code|build)", accepted=_thinking(efforts=()), source=_GUIDE),
        Rule(models=r"grok-4\.3", accepted=_thinking(efforts=("none", *THREE_EFFORTS)), source=_GUIDE),
        # From 4.5 on, thinking cannot be switched off.
        Rule(models=r"grok-4\.[5-9]", accepted=_thinking(efforts=(*THREE_EFFORTS, "xhigh")), source=_GUIDE),
        Rule(models=r"grok-([4-9]|1\d)", accepted=_thinking(efforts=None), source=_GUIDE),
    ),
)
