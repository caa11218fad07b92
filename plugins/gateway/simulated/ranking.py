"""Rerank of the simulated providers: documents rank by how many words of the query they have."""

import re
from typing import Any, Final

from pydantic_core import to_json

_WORD: Final = re.compile(r"\w+")


def ranking_whole(body: dict[str, Any]) -> bytes:
    """The answer in the form that leaves the documents out."""
    wanted = set(_WORD.findall(body["query"].lower()))
    documents = body["documents"]
    if not all(isinstance(document, str) for document in documents):
        raise ValueError("the documents must be texts")
    results = [
        {"index": index, "relevance_score": len(wanted & set(_WORD.findall(document.lower()))) / (len(wanted) or 1)}
        for index, document in enumerate(documents)
    ]
    results.sort(key=lambda result: -result["relevance_score"])
    return to_json(
        {"id": "simulated", "results": results[: body.get("top_n")], "meta": {"api_version": {"version": "2"}}}
    )
