"""The exceptions from a key's budget per customer: an amount, an amount with its own period, or no budget."""

from collections.abc import Callable, Mapping
from decimal import Decimal
from typing import Annotated, Final, Literal, get_args

from pydantic import AfterValidator, Field, PlainValidator, WrapValidator

from plugins.gateway.core.labels import NAME_CHARS_MAX, stored_name

Period = Literal["day", "week", "month", "total"]
UNLIMITED: Final = "unlimited"
EXCEPTIONS_MAX: Final = 100_000
_USD_MAX: Final = 10**18
_USD_DIGITS: Final = 9
_EXPECTED: Final = 'expected US dollars such as 5, dollars with a period such as "5/day", or "unlimited"'


def written_exception(usd: float | None, period: str = "") -> float | str:
    """An exception as the settings have it. Without a period, it has that of the key's customers."""
    if usd is None:
        return UNLIMITED
    usd = abs(round(float(usd), _USD_DIGITS))
    return f"{Decimal(str(usd)).normalize():f}/{period}" if period else usd


def read_exception(written: float | str) -> tuple[float | None, str]:
    """The inverse of `written_exception`."""
    if written == UNLIMITED:
        return None, ""
    amount, _, period = str(written).partition("/")
    return float(amount), period.strip()


def _checked(given: object) -> float | str:
    if isinstance(given, bool) or not isinstance(given, int | float | str):
        raise ValueError(_EXPECTED)
    try:
        usd, period = read_exception(given)
    except ValueError:
        raise ValueError(_EXPECTED) from None
    if (usd is not None and not 0 <= usd <= _USD_MAX) or (period and period not in get_args(Period)):
        raise ValueError(_EXPECTED)
    return written_exception(usd, period)


def _by_stored_name[T](given: Mapping[str, T]) -> dict[str, T]:
    exceptions: dict[str, T] = {}
    for name in given:
        customer = stored_name(name)
        if customer in exceptions:
            raise ValueError(f"the customer {customer!r} is named twice")
        exceptions[customer] = given[name]
    return exceptions


def _unless_checked(given: object, check: Callable[[object], object]) -> object:
    """Each load and each edit of a key validates all of its exceptions. Stored ones pass without a call for each."""
    if not isinstance(given, dict) or len(given) > EXCEPTIONS_MAX:
        return check(given)
    names = list(given)
    has_types = set(map(type, names)) == {str} and set(map(type, given.values())) <= {float, str}
    if not has_types or max(map(len, names)) > NAME_CHARS_MAX or "\0" in "".join(names):
        return check(given)
    one_of_each = dict(zip(given.values(), names, strict=True))
    sample = {name: value for value, name in one_of_each.items()}
    is_stored = list(map(str.strip, names)) == names and check(sample) == sample
    return dict(given) if is_stored else check(given)


_Exception = Annotated[float | str, PlainValidator(_checked, json_schema_input_type=float | str)]
CustomerExceptions = Annotated[
    dict[str, _Exception],
    Field(max_length=EXCEPTIONS_MAX),
    AfterValidator(_by_stored_name),
    WrapValidator(_unless_checked),
]
ExceptionChanges = Annotated[dict[str, _Exception | None], AfterValidator(_by_stored_name)]
"""None removes a customer's exception."""
