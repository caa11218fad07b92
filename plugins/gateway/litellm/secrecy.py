"""Decides which names and values of LiteLLM's settings the import may print."""

import hashlib
import re
from typing import Any, Final

REFERENCE: Final = re.compile(r"os\.environ/([\w.-]+)|\$\{(\w+)\}")
_KEY: Final = re.compile(r"sk-|AIza|.*[A-Za-z\d]{32}")
_SETTING: Final = re.compile(
    r"""[A-Za-z]{1,40} | [A-Z_]{1,60}                  # guardrailConfig, REDIS_HOST
    | (?=.*[_.]) ([a-z_.]+\d{1,4}){0,2} [a-z_.]*      # enable_oauth2_auth, hooks.guard
    | [a-z]{1,12}-[a-z]{1,12} | [a-z]\d               # x-team, s3
    """,
    re.VERBOSE,
)
_SECRET_NAME: Final = re.compile(r"key|secret|passw|passphrase|pwd|auth|credential|token(?!s|_ids|_budget)", re.I)
_SHORT_WORDS: Final = re.compile(r"[A-Za-z_ ]{1,16}")
_WITH_PUBLIC_TEXT: Final = frozenset(
    {"provider", "models", "transforms", "stop", "user", "safety_identifier", "safety_settings", "guardrailConfig"}
)
"""Parameters whose texts name providers, models and the like."""


def variable_in(value: Any) -> str | None:
    """The environment variable that a value refers to."""
    found = REFERENCE.fullmatch(str(value).strip())
    if found is None:
        return None
    variable = found[1] or found[2]
    # People also paste the key itself after "os.environ/".
    return None if _KEY.match(variable) else variable


def shown(name: str) -> str:
    """A setting's name. An unusual name may be a secret in the wrong place, and gets a stable substitute."""
    if _SETTING.fullmatch(name) and not _KEY.match(name):
        return name
    return f"entry-{hashlib.sha256(ascii(name).encode()).hexdigest()[:4]}"


def may_print(name: str, value: Any, *, is_public: bool = False) -> bool:
    """Whether TOML can hold a parameter, and nothing in it looks like a secret."""
    if _SECRET_NAME.search(name) or _KEY.match(name):
        return False
    is_public = is_public or name in _WITH_PUBLIC_TEXT
    if isinstance(value, dict):
        return all(may_print(member, each, is_public=is_public) for member, each in value.items())
    if isinstance(value, list):
        return all(may_print(name, each, is_public=is_public) for each in value)
    if not isinstance(value, str):
        # The range of TOML's integers. This also excludes infinity and NaN.
        return isinstance(value, int | float) and abs(value) < 2**63
    if is_public:
        return not _KEY.match(value) and not REFERENCE.search(value)
    return _SHORT_WORDS.fullmatch(value) is not None
