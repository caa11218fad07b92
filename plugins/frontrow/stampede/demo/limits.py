"""The sizes that a visitor may run. One press takes a few seconds at most, because the next visitor waits for it."""

from collections.abc import Mapping
from typing import Final

from pydantic import BaseModel

from host.api import HttpProblem

STAMPEDE_MAX: Final = {"buyers": 5000, "seats": 500}
"""Measured with Redis killed, where every buyer goes to Postgres."""
COMPARISON_MAX: Final = {"buyers": 500, "seats": 50, "payment_ms": 10, "spread_ms": 250}


def check_size(wanted: BaseModel, limits: Mapping[str, int]) -> None:
    """Raise `HttpProblem` 403 if a field of a visitor's request is above its limit."""
    above = {name: most for name, most in limits.items() if getattr(wanted, name) > most}
    if not above:
        return
    sizes = " and ".join(f"{name} up to {most:,}" for name, most in above.items())
    errors = [
        {"pointer": f"#/{name}", "detail": f"At most {most:,} without the admin token.", "code": "too_large"}
        for name, most in above.items()
    ]
    text = f"a visitor may choose {sizes}; more needs the admin token"
    raise HttpProblem(403, text, type="too-large", title="Too large for a visitor", errors=errors)
