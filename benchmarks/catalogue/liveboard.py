"""The benchmarks of Liveboard."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure

LIVEBOARD: Final = (
    Entry(
        "liveboard",
        "liveboard",
        "One board, many screens",
        "Operations committed to Postgres and sent to every screen; Node's ws relays the same and stores nothing.",
        (
            *(
                Measure(
                    f"durable deliveries, {clients} clients",
                    f"clients.{number}.deliveries_per_s",
                    "per second",
                    beside=(Beside("Node's ws, storing nothing", f"clients.{number}.node_deliveries_per_s"),),
                    times=times,
                )
                for clients, number, times in (("100", "100", 3), ("1,000", "1000", 10))
            ),
            Measure(
                "p99 from drawing to the last of 100 screens", "clients.100.p99_ms", "ms", is_less_better=True, most=50
            ),
            Measure("p99 of a cursor, 100 at 30 Hz", "clients.100.presence_p99_ms", "ms", is_less_better=True, most=50),
            Measure("joining a board of 10,000 strokes", "clients.100.join_ms", "ms", is_less_better=True, most=300),
            Measure(
                "memory of an idle client, of 1,000",
                "clients.1000.idle_kb_per_client",
                "kB",
                is_less_better=True,
                most=30,
            ),
        ),
        ("--rounds", "2", "--seconds", "4"),
        quick=("--rounds", "1", "--seconds", "1", "--clients", "100,1000"),
        limit_s=240,
    ),
    Entry(
        "liveboard_canvas",
        "liveboard",
        "Ten thousand strokes on screen",
        "Chromium without a graphics processor, 1440 by 900, one gesture per frame.",
        (
            *(
                Measure(f"frames while {doing}", f"{name}.fps", "per second", least=59)
                for doing, name in (("panning", "pan"), ("zooming", "zoom"), ("drawing", "draw"))
            ),
            Measure("opening and painting a board of 50,000 strokes", "large.open_ms", "ms", is_less_better=True),
        ),
        ("--seconds", "4"),
        quick=("--strokes", "500", "--large", "500", "--seconds", "1"),
        limit_s=300,
    ),
)
