"""Reads a request's form, and checks it against the parameter types of the official `stripe` package."""

import functools
import operator
import re
import sys
from collections.abc import Iterable
from typing import Any, Literal, NotRequired, Union, get_args, get_origin, get_type_hints

import stripe
from pydantic import TypeAdapter, ValidationError, with_config
from stripe import params
from typing_extensions import TypedDict, is_typeddict

from tests.plugins.frontrow.stripe_mock.errors import InvalidRequest

TYPES = {
    "session": params.checkout.SessionCreateParams,
    "get_session": params.checkout.SessionRetrieveParams,
    "list_sessions": params.checkout.SessionListParams,
    "expire": params.checkout.SessionExpireParams,
    "get_intent": params.PaymentIntentRetrieveParams,
    "capture": params.PaymentIntentCaptureParams,
    "cancel": params.PaymentIntentCancelParams,
    "refund": params.RefundCreateParams,
    "get_refund": params.RefundRetrieveParams,
    "list_refunds": params.RefundListParams,
    "get_dispute": params.DisputeRetrieveParams,
    "list_disputes": params.DisputeListParams,
}
"""The calls that the stand-in knows."""
METADATA_KEYS_MAX, METADATA_KEY_CHARS_MAX, METADATA_VALUE_CHARS_MAX = 50, 40, 500


def checked(call: str, pairs: Iterable[tuple[str, str]]) -> dict[str, Any]:
    """The parameters as nested objects, with numbers as numbers. Raises `InvalidRequest`."""
    nested = _nested(pairs)
    try:
        values = adapter(call).validate_python(nested, extra="forbid")
    except ValidationError as error:
        first = error.errors()[0]
        raise InvalidRequest(f"Invalid parameter {'.'.join(map(str, first['loc']))}: {first['msg']}") from None
    for holder in (values, values.get("payment_intent_data", {})):
        _check_metadata(holder.get("metadata") or {})
    return values


@functools.cache
def adapter(call: str) -> TypeAdapter[Any]:
    """The validator of a call. The first use takes some tenths of a second."""
    # The package sends its `RequestOptions` as headers. They are no parameters.
    options, names = stripe.RequestOptions.__annotations__, vars(sys.modules[TYPES[call].__module__])
    fields = {name: hint for name, hint in TYPES[call].__annotations__.items() if name not in options}
    hints = get_type_hints(TypedDict(call, fields), names, names, include_extras=True)
    return TypeAdapter(with_config(arbitrary_types_allowed=True)(_closed(TypedDict(call, hints))))


def _closed(hint: Any) -> Any:
    """The package allows any text beside an enumeration's values, for later versions. Stripe refuses such a text."""
    if is_typeddict(hint):
        fields = get_type_hints(hint, include_extras=True)
        return TypedDict(hint.__name__, {name: _closed(each) for name, each in fields.items()})
    origin, members = get_origin(hint), get_args(hint)
    if origin in (NotRequired, list):
        return origin[_closed(members[0])]
    if origin is not Union:
        return hint
    is_enumeration = any(get_origin(each) is Literal and any(get_args(each)) for each in members)
    kept = [_closed(each) for each in members if each is not str or not is_enumeration]
    return functools.reduce(operator.or_, kept)


def _check_metadata(metadata: dict[str, str]) -> None:
    is_long = any(
        len(key) > METADATA_KEY_CHARS_MAX or len(text) > METADATA_VALUE_CHARS_MAX for key, text in metadata.items()
    )
    if is_long or len(metadata) > METADATA_KEYS_MAX:
        raise InvalidRequest("Metadata has at most 50 keys of 40 characters, with values of 500 characters.")


def _nested(pairs: Iterable[tuple[str, str]]) -> dict[str, Any]:
    """`a[0][b]=c` as `{"a": [{"b": "c"}]}`."""
    root: dict[str, Any] = {}
    for name, value in pairs:
        *parents, last = [name.partition("[")[0], *re.findall(r"\[([^\]]*)\]", name)]
        node = root
        for parent in parents:
            node = node.setdefault(parent, {})
        node[last or str(len(node))] = value
    return {name: _with_lists(value) for name, value in root.items()}


def _with_lists(node: Any) -> Any:
    if not isinstance(node, dict):
        return node
    if all(name.isdecimal() for name in node):
        return [_with_lists(node[name]) for name in sorted(node, key=int)]
    return {name: _with_lists(value) for name, value in node.items()}
