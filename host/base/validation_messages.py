"""Plain messages for pydantic's errors, shared by configurations, requests and files."""

import re
from collections.abc import Mapping
from typing import Final

from pydantic_core import ErrorDetails

# By pydantic's error type; the others keep pydantic's own words.
EXPECTED: Final[Mapping[str, str]] = {
    "bool_type": "true or false",
    "bool_parsing": "true or false",
    "int_type": "a whole number",
    "int_parsing": "a whole number",
    "int_from_float": "a whole number",
    "float_type": "a number",
    "float_parsing": "a number",
    "finite_number": "a finite number",
    "string_type": "text",
    "literal_error": "{expected}",
    "enum": "{expected}",
    "greater_than": "more than {gt}",
    "greater_than_equal": "at least {ge}",
    "less_than": "less than {lt}",
    "less_than_equal": "at most {le}",
    "multiple_of": "a multiple of {multiple_of}",
    "string_too_short": "text of at least {min_length} characters",
    "string_too_long": "text of at most {max_length} characters",
    "string_pattern_mismatch": "text that matches {pattern}",
    "too_short": "at least {min_length} items",
    "too_long": "at most {max_length} items",
    "list_type": "an array",
    "tuple_type": "an array",
    "set_type": "an array",
    "frozen_set_type": "an array",
    "dict_type": "a table",
    "mapping_type": "a table",
    "model_type": "a table",
    "model_attributes_type": "a table",
    "none_required": "nothing",
    "bytes_type": "text",
    "string_unicode": "text in UTF-8",
    "int_parsing_size": "a smaller number",
    "uuid_type": "a UUID",
    "uuid_parsing": "a UUID",
    "url_type": "a URL",
    "url_parsing": "a URL",
    "url_scheme": "a URL that begins with {expected_schemes}",
    "date_type": "a date such as 2026-01-31",
    "date_parsing": "a date such as 2026-01-31",
    "date_from_datetime_parsing": "a date such as 2026-01-31",
    "datetime_type": "a time such as 2026-01-31T12:00:00Z",
    "datetime_parsing": "a time such as 2026-01-31T12:00:00Z",
    "datetime_from_date_parsing": "a time such as 2026-01-31T12:00:00Z",
    "timezone_aware": "a time with its zone, such as 2026-01-31T12:00:00Z",
    "union_tag_invalid": "{discriminator} to be one of {expected_tags}",
    "union_tag_not_found": "a table with {discriminator}",
    "quartet_expected": "{expected}",
}


def phrase(details: ErrorDetails) -> str:
    """Describe the expected value for a validation error."""
    template = EXPECTED.get(details["type"])
    if template is None:
        return re.sub(r"^(Input|Value) should be ", "", details["msg"])
    context = {
        key: value.replace("'", '"') if key == "expected" and details["type"] != "quartet_expected" else value
        for key, value in details.get("ctx", {}).items()
    }
    return template.format(**context)


def complaint(details: ErrorDetails) -> str:
    """The error message for one value in a JSON document or query, without its location."""
    kind = details["type"]
    if kind == "missing":
        return "is missing"
    if kind == "extra_forbidden":
        return "is unknown"
    if kind in ("value_error", "assertion_error"):
        return re.sub(r"^(Value error|Assertion failed), ", "", details["msg"])
    # TOML's tables are JSON's objects.
    return f"expected {phrase(details)}".replace("a table", "an object")
