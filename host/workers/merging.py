"""One document about the whole host, made of one from each worker. Pure; the keys are the workers' numbers."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

_WORST_FIRST: Final = ("failed", "backoff", "stopped", "stopping", "starting", "configured", "degraded", "ready")
_COMMENT: Final = re.compile(rb"# (?:HELP|TYPE) (\S+)")
_SAMPLE: Final = re.compile(rb"([A-Za-z_:][A-Za-z0-9_:]*)(\{?)(.*)", re.DOTALL)

Document = Mapping[str, Any]


def merged_readiness(reports: Mapping[int, Document], required: Iterable[str]) -> tuple[bool, list[str]]:
    """Whether the host takes traffic, and why not.

    Each report has the plugins that are `up` and `down` in a worker, its `lines`, and whether it `serves` new
    connections: one that does not is being replaced, or is a replacement that still starts. A required plugin must be
    up in every other worker that runs it, and in one at least.
    """
    serving = [report for report in reports.values() if report["serves"]]
    up = {name for report in serving for name in report["up"]}
    down = {name for report in serving for name in report["down"]}
    lines = [f"{line} (worker {number})" for number, report in reports.items() for line in report["lines"]]
    return bool(serving) and set(required) <= up - down, lines


def merged_host(documents: Mapping[int, Document]) -> dict[str, Any]:
    """The state of the host: its plugins, and what each worker has to itself."""
    every = list(documents.values())
    own = ("pid", "uptime_s", "loop_lag_ms", "tasks", "draining")
    return {
        "version": every[0]["version"],
        "started_at": min(document["started_at"] for document in every),
        "uptime_s": max(document["uptime_s"] for document in every),
        "draining": all(document["draining"] for document in every),
        "loop_lag_ms": max(document["loop_lag_ms"] for document in every),
        "tasks": sum(document["tasks"] for document in every),
        "refused_reload": max(document["refused_reload"] for document in every),
        "plugins": _merged_plugins({number: document["plugins"] for number, document in documents.items()}),
        "workers": [
            {"worker": number, **{key: document[key] for key in own}} for number, document in documents.items()
        ],
    }


def merged_overview(documents: Mapping[int, Document]) -> dict[str, Any]:
    """The cards with their figures, and the state of the host."""
    longest = max(documents.values(), key=lambda document: len(document["cards"]))
    cards: dict[str, list[Document]] = {card["plugin"]: [] for card in longest["cards"]}
    for document in documents.values():
        for card in document["cards"]:
            cards.setdefault(card["plugin"], []).append(card)
    return {
        "cards": [_merged_card(same) for same in cards.values()],
        "host": merged_host({number: document["host"] for number, document in documents.items()}),
    }


def merged_metrics(texts: Mapping[int, bytes]) -> bytes:
    """The workers' metrics in Prometheus' text format, each sample with the label `worker`.

    They are not added up: the sum of counters falls when a worker is replaced, which Prometheus would take for a
    restart of them all.
    """
    comments: dict[bytes, list[bytes]] = {}
    samples: dict[bytes, list[bytes]] = {}
    for number, text in texts.items():
        family, label = b"", b'worker="%d"' % number
        for line in text.splitlines(keepends=True):
            if found := _COMMENT.match(line):
                family = found[1]
                known = comments.setdefault(family, [])
                if len(known) < 2 and line not in known:
                    known.append(line)
            elif sample := _SAMPLE.match(line):
                labels = b"{" + label + (b"," if sample[2] else b"}")
                samples.setdefault(family, []).append(sample[1] + labels + sample[3])
    return b"".join(b"".join(comments[family] + samples.get(family, [])) for family in comments)


def _merged_card(cards: Sequence[Document]) -> dict[str, Any]:
    proof = {key: next((card[key] for card in cards if card.get(key)), None) for key in ("proof", "proof_state")}
    return {**_worst(cards), "figures": _merged_figures([card["figures"] for card in cards]), **proof}


def _merged_plugins(documents: Mapping[int, Sequence[Document]]) -> list[dict[str, Any]]:
    """Each plugin once, in the order of the worker that has most of them."""
    longest = max(documents.values(), key=len)
    by_name: dict[str, dict[int, Document]] = {record["name"]: {} for record in longest}
    for number, records in documents.items():
        for record in records:
            by_name.setdefault(record["name"], {})[number] = record
    return [_merged_plugin(records) for records in by_name.values()]


def _merged_plugin(records: Mapping[int, Document]) -> dict[str, Any]:
    merged = _worst(list(records.values()))
    if "restarts" not in merged:
        return merged
    merged["workers"] = list(records)
    merged["restarts"] = sum(record.get("restarts", 0) for record in records.values())
    if len(records) > 1:
        told = [f"worker {number}: {record['reason']}" for number, record in records.items() if record["reason"]]
        merged["reason"] = "; ".join(told)
    return merged


def _worst(records: Sequence[Document]) -> dict[str, Any]:
    """The record in the worst state."""

    states = [str(record["state"]) for record in records]
    ranks = [_WORST_FIRST.index(state) if state in _WORST_FIRST else len(_WORST_FIRST) for state in states]
    return dict(records[ranks.index(min(ranks))])


def _merged_figures(lists: Sequence[Sequence[Document]]) -> list[dict[str, Any]]:
    """Each figure once: added up where that has a meaning, else as it was measured last."""
    by_label: dict[tuple[str, str], list[Document]] = {}
    for figures in lists:
        for figure in figures:
            by_label.setdefault((figure.get("source", ""), figure["label"]), []).append(figure)
    merged = []
    for same in by_label.values():
        measured = [figure for figure in same if figure["value"] is not None] or same
        newest = dict(max(measured, key=lambda figure: figure["measured_at"] or 0.0))
        if newest.pop("adds_up", False) and newest["value"] is not None:
            newest["value"] = sum(figure["value"] for figure in measured)
        merged.append(newest)
    return merged
