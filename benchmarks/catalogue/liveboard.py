"""The benchmarks of Liveboard."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, release

LIVEBOARD: Final = (
    Entry(
        "liveboard",
        "liveboard",
        "One board, many screens",
        "Operations committed to Postgres and sent to every screen. Node's ws relays them with the same batching, but "
        "checks and stores nothing.",
        (
            *(
                Measure(
                    f"durable deliveries, {clients} clients",
                    f"clients.{number}.deliveries_per_s",
                    "per second",
                    beside=(
                        Beside(
                            "Node's ws, storing nothing",
                            f"clients.{number}.node_deliveries_per_s",
                            times=1,
                            phrase="a Node relay that stores nothing makes {}",
                        ),
                        release(f"clients.{number}.release.deliveries_per_s"),
                    ),
                    phrase=f"In a flood of strokes, it makes {{}} deliveries per second to {clients} screens",
                    is_goal=number == "1000",
                )
                for clients, number in (("100", "100"), ("1,000", "1000"))
            ),
            Measure(
                "p99 from drawing to the last of 100 screens",
                "clients.100.p99_ms",
                "ms",
                is_less_better=True,
                beside=(release("clients.100.release.p99_ms"),),
                is_headline=True,
                phrase="Saves a stroke and sends it to 100 screens in {} (p99). No other whiteboard was measured",
            ),
            *(
                Measure(
                    label,
                    f"clients.{number}.{name}",
                    unit,
                    is_less_better=True,
                    beside=(release(f"clients.{number}.release.{name}"),),
                )
                for label, number, name, unit in (
                    ("p99 of a cursor, 100 at 30 Hz", 100, "presence_p99_ms", "ms"),
                    ("joining a board of 10,000 strokes", 100, "join_ms", "ms"),
                    ("memory of an idle client, of 1,000", 1000, "idle_kb_per_client", "kB"),
                )
            ),
        ),
        quick=("--rounds", "1", "--seconds", "1", "--clients", "100,1000"),
        limit_s=1200,
        brief=("--rounds", "1", "--seconds", "1", "--clients", "100,1000"),
    ),
    Entry(
        "liveboard_canvas",
        "liveboard",
        "Ten thousand strokes on screen",
        "Chromium without a graphics processor, 1440 by 900, one gesture per frame. A new browser opens the large "
        "board. All its processes count until they are quiet, so the minimap and the offline copies are included.",
        (
            *(
                Measure(
                    f"frames while {doing}",
                    f"{name}.fps",
                    "per second",
                    beside=(Beside("the idle frame clock", "idle.fps", is_floor=True, times=times),),
                )
                for doing, name, times in (
                    ("panning", "pan", 1 / 0.98),
                    ("zooming", "zoom", None),
                    ("drawing", "draw", 1 / 0.98),
                )
            ),
            Measure(
                "opening a board of 50,000 strokes",
                "large.cpu_s",
                "s of processor time",
                is_less_better=True,
                beside=(release("large.release_cpu_s"),),
            ),
            Measure(
                "waiting until that board is painted",
                "large.open_ms",
                "ms",
                is_less_better=True,
                beside=(release("large.release_open_ms"),),
            ),
        ),
        quick=("--strokes", "500", "--large", "500", "--seconds", "1", "--rounds", "1"),
        limit_s=1800,
    ),
)
