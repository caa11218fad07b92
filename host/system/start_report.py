"""The lines that a host prints while it starts."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

UP = ("ready", "degraded")


def start_line(name: str, text: str, took_s: float | None) -> str:
    """One part, how it came up, and how long that took."""
    return f"  {name:<12} {text}" if took_s is None else f"  {name:<12} {text:<32} {took_s * 1e3:6.0f} ms"


def plugin_lines(records: Iterable[Mapping[str, Any]]) -> list[str]:
    """A line for each enabled plugin; `records` are those of `Site.plugins`."""
    lines = []
    for record in records:
        if record["enabled"]:
            took_ms = record.get("start_ms")
            text = f"{record['state']} {record['reason']}".strip()
            lines.append(start_line(record["name"], text, None if took_ms is None else took_ms / 1e3))
    return lines


def ready_line(urls: Sequence[str], took_s: float, records: Iterable[Mapping[str, Any]], workers: int = 1) -> str:
    """The line that people and scripts wait for."""
    enabled = [record for record in records if record["enabled"]]
    down = sum(record["state"] not in UP for record in enabled)
    # One that could not be loaded is no plugin of the running host, but it is down.
    count = sum("restarts" in record for record in enabled)
    parts = [f"{count} plugin{'s' if count != 1 else ''}"]
    parts += [f"{down} not up"] if down else []
    parts += [f"{workers} workers"] if workers > 1 else []
    return f"Ready on {' and '.join(urls)} in {took_s:.2f} s ({', '.join(parts)})"
