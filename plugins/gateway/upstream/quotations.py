"""Removes the words that a provider's error may have quoted from the request, so that a log can keep the rest."""

import re
from functools import cache
from typing import Final

from plugins.gateway.upstream.calls import Call

SEARCHED_BYTES_MAX: Final = 2**20
_WORD: Final = re.compile(r"\w+")
_COMMON: Final = re.compile(
    r"an?|the|this|is|are|be|has|does|not?|cannot|must|of|to|in|on|at|for|with|or|and|too|long|your?|error|server"
    r"|request|(in)?valid|(un)?supported|unknown|missing|required|expected|parameter|value|field|tool|tokens|maximum"
    # A long prompt has these words too, and without them a refusal of access says nothing.
    r"|access|account|allowed|api|(un)?authorized|(un)?available|billing|blocked|country|denied|disabled|do|enabled?"
    r"|expired|forbidden|have|incorrect|key|model|organization|permissions?|project|region|token|use|verified",
    re.IGNORECASE,
)


def without_quotations(message: str, call: Call) -> str:
    """The message with "…" for each word that the request has too. The commonest words of errors stay."""
    has_stored_turns = call.state is not None and bool(call.state.previous or call.state.named)
    is_searchable = len(call.raw) <= SEARCHED_BYTES_MAX and not has_stored_turns

    @cache
    def shown(word: str) -> str:
        if _COMMON.fullmatch(word) or word in call.body:
            return word
        return word if is_searchable and word.encode() not in call.raw else "…"

    return _WORD.sub(lambda found: shown(found[0]), message)
