"""Keeps true and false out of the fields that take a number."""


def refuse_truth_value(given: object) -> object:
    """A validator for numbers, because pydantic would read true as 1 and false as 0."""
    if isinstance(given, bool):
        raise ValueError("expected a number, not true or false")
    return given
