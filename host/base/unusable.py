"""The error of a validator that says what it expects."""


def unusable(expected: str, found: str = "") -> ValueError:
    """Build a validation error with a custom expectation. `found` replaces the displayed input."""
    from pydantic_core import PydanticCustomError  # Some commands read secrets without pydantic.

    return PydanticCustomError("quartet_expected", "expected {expected}", {"expected": expected, "found": found})
