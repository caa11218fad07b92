"""The benchmarks of Liveboard."""

from dataclasses import replace
from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, release

_PER_SECOND: Final = "ms per second"


def _figure(label: str, path: str, phrase: str, *rivals: Beside, unit: str = "ms") -> Measure:
    """A cost beside its rivals and the release. `path` has `{}` for the contestant, and a rival's path is its name."""
    others = (*rivals, replace(release("release"), phrase="" if rivals else "the last release needs {}"))
    beside = tuple(replace(each, path=path.format(each.path)) for each in others)
    return Measure(label, path.format("ours"), unit, is_less_better=True, beside=beside, phrase=phrase)


_NODE: Final = Beside(
    "Node's ws, storing nothing", "node", times=2.5, phrase="a Node relay that stores nothing takes {}"
)
_YJS: Final = Beside("Hocuspocus", "yjs", phrase="Hocuspocus (Yjs) takes {}")
_YJS_TICK: Final = Beside("Hocuspocus, merging for 33 ms", "yjs_tick", phrase="Hocuspocus (Yjs), tuned, takes {}")
_PEOPLE: Final = "For 100 people who move and draw, its processor time is {}"

LIVEBOARD: Final = (
    Entry(
        "liveboard",
        "liveboard",
        "One board, many screens",
        "Each person sends 30 moves and one pen stroke per second. Liveboard checks each stroke and commits it to "
        "Postgres before anybody sees it. A busy room works on a tick, which trades delay for processor time. "
        "Node's ws only relays, and sends every move at once. That fills its core, so this ratio depends on the "
        "machine. Hocuspocus (`make bench-peers`) stores Yjs documents in the same Postgres, up to ten seconds after "
        "a change; that work is not counted. It runs with its defaults, and tuned to our tick. Unlike Liveboard, it "
        "merges any nested data and rich text, works with many editors, and serves several documents on one socket.",
        (
            replace(
                _figure("processor time, 100 people", "busy.{}.cpu_ms", _PEOPLE, _NODE, _YJS_TICK, unit=_PER_SECOND),
                is_headline=True,
                is_goal=True,
            ),
            _figure(
                "the same with Postgres and Redis",
                "busy.{}.with_storage_cpu_ms",
                f"{_PEOPLE} with its storage",
                replace(_YJS, times=2),
                _YJS_TICK,
                unit=_PER_SECOND,
            ),
            Measure(
                "p99 of a cursor, 100 people",
                "busy.ours.cursor_p99_ms",
                "ms",
                is_less_better=True,
                beside=(
                    replace(release("busy.release.cursor_p99_ms"), times=1 / 1.5, phrase="the last release needs {}"),
                ),
                phrase="Among 100 people, a cursor reaches the last screen in {} (p99)",
            ),
            *(
                _figure(
                    f"p99 of {thing}, {people}",
                    f"{part}.{{}}.{name}_p99_ms",
                    f"Among {people}, {thing} reaches the last screen in {{}} (p99)",
                )
                for part, people, name, thing in (
                    ("busy", "100 people", "stroke", "a saved stroke"),
                    ("small", "5 people", "cursor", "a cursor"),
                    ("small", "5 people", "stroke", "a saved stroke"),
                    ("lecture", "1,000 people", "stroke", "a saved stroke"),
                )
            ),
            _figure(
                "processor time, 100 of 1,000 people draw",
                "lecture.{}.cpu_ms",
                "For a room of 1,000 people, its processor time is {}",
                unit=_PER_SECOND,
            ),
            _figure(
                "memory of an idle client, of 1,000",
                "lecture.{}.idle_kb_per_client",
                "An idle client takes {}",
                unit="kB",
            ),
            _figure(
                "processor time to open a stored board of 10,000 strokes",
                "join.{}.first.with_storage_cpu_ms",
                "Opening a stored board of 10,000 strokes takes {} of processor time",
                _YJS,
            ),
            _figure(
                "processor time to join that board",
                "join.{}.next.with_storage_cpu_ms",
                "Joining a board of 10,000 strokes takes {} of processor time",
                replace(_YJS, times=2),
            ),
        ),
        quick=("--rounds", "1", "--seconds", "1"),
        limit_s=900,
        brief=("--rounds", "2", "--parts", "busy"),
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
