"""The benchmarks of Liveboard."""

from dataclasses import replace
from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, release

_CORE: Final = "% of a core"
_NODE: Final = Beside("Node's ws, storing nothing", "node", phrase="a Node relay that stores nothing takes {}")
_YJS: Final = Beside("Hocuspocus", "yjs", phrase="Hocuspocus (Yjs) takes {}")
_YJS_TICK: Final = Beside(
    "Hocuspocus, merging for 33 ms", "yjs_tick", phrase="Hocuspocus takes {} when it merges for 33 ms"
)
_BOTH_YJS: Final = (_YJS_TICK, Beside("Hocuspocus by default", "yjs", phrase="by default, Hocuspocus takes {}"))


def _figure(label: str, path: str, phrase: str, *rivals: Beside, unit: str = "ms") -> Measure:
    """A cost beside its rivals and the release. `path` has `{}` for the contestant, and a rival's path is its name."""
    beside = tuple(replace(each, path=path.format(each.path)) for each in (*rivals, release("release")))
    # The benchmark prints milliseconds of processor time per second.
    scale = 0.1 if unit == _CORE else 1
    return Measure(label, path.format("ours"), unit, is_less_better=True, beside=beside, phrase=phrase, scale=scale)


def _delay(part: str, people: str, name: str, *rivals: Beside) -> Measure:
    thing = "a saved stroke" if name == "stroke" else "a cursor"
    phrase = f"Among {people} people, {thing} reaches the last screen in {{}} (p99)"
    return _figure(f"p99 of {thing}, {people} people", f"{part}.{{}}.{name}_p99_ms", phrase, *rivals)


def _usual_delay(name: str, thing: str) -> Measure:
    """The median on the busy board. It is the headline, because the p99 hides how fast Hocuspocus is by default."""
    phrase = f"Among 100 people, {thing} reaches the last screen in {{}} (median)"
    figure = _figure(f"median of {thing}, 100 people", f"busy.{{}}.{name}_p50_ms", phrase, *_BOTH_YJS)
    return replace(figure, headline=f"On that board, a {name}'s delay to the last screen (median)")


LIVEBOARD: Final = (
    Entry(
        "liveboard",
        "liveboard",
        "One board, many screens",
        "Each person sends 30 moves and one pen stroke per second. Liveboard commits each stroke to Postgres before "
        "anybody sees it. Hocuspocus stores Yjs "
        "documents in the same Postgres up to ten seconds later, and that work is not counted. Unlike Liveboard, it "
        "merges any nested data and rich text. Its option `flushDelay` trades delay for processor time. At 33 ms it "
        "merges messages for as long as Liveboard merges cursors. By default it sends them at once. Then it fills its "
        "core, as Node's ws does, so those ratios depend on the machine.",
        (
            replace(
                _figure(
                    "processor time with storage, 100 people",
                    "busy.{}.with_storage_cpu_ms",
                    "A board with 100 people who move and draw takes {}, storage included",
                    *_BOTH_YJS,
                    unit=_CORE,
                ),
                times=2,
                headline="Processor time of a board with 100 people, storage included",
            ),
            _figure(
                "the same without Postgres and Redis",
                "busy.{}.cpu_ms",
                "Without its storage, a board with 100 people takes {}",
                _NODE,
                unit=_CORE,
            ),
            _usual_delay("stroke", "a saved stroke"),
            _usual_delay("cursor", "a cursor"),
            _delay("busy", "100", "stroke", *_BOTH_YJS),
            _delay("busy", "100", "cursor", *_BOTH_YJS),
            _figure(
                "processor time to open a stored board of 10,000 strokes",
                "join.{}.first.with_storage_cpu_ms",
                "Opening a stored board of 10,000 strokes takes {} of processor time",
                _YJS,
            ),
            replace(
                _figure(
                    "processor time to join that board",
                    "join.{}.next.with_storage_cpu_ms",
                    "Joining a board of 10,000 strokes takes {} of processor time",
                    _YJS,
                ),
                times=2,
            ),
        ),
        ("--parts", "busy,join", "--rounds", "7"),
        quick=("--rounds", "1", "--seconds", "1"),
        limit_s=900,
        brief=("--rounds", "2"),
        run="bench",
    ),
    Entry(
        "liveboard_rooms",
        "liveboard",
        "Small and large rooms",
        "The same load from 5 people, and from 100 among 1,000.",
        (
            _delay("small", "5", "cursor"),
            _delay("small", "5", "stroke"),
            _delay("lecture", "1,000", "stroke"),
            _figure(
                "processor time, 100 of 1,000 people draw",
                "lecture.{}.cpu_ms",
                "A room of 1,000 people takes {}",
                unit=_CORE,
            ),
            _figure(
                "memory of an idle client, of 1,000",
                "lecture.{}.idle_kb_per_client",
                "An idle client takes {}",
                unit="kB",
            ),
        ),
        ("--parts", "small,lecture"),
        quick=("--rounds", "1", "--seconds", "1"),
        limit_s=900,
        module="liveboard",
        is_detail=True,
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
                    beside=(Beside("the idle frame clock", "idle.fps", is_floor=True),),
                )
                for doing, name in (("panning", "pan"), ("zooming", "zoom"), ("drawing", "draw"))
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
        is_detail=True,
    ),
    Entry(
        "liveboard_pdf",
        "liveboard",
        "Exporting an opened PDF",
        "Chromium without a graphics processor exports 20 pages of A4. All its processes count until they are quiet.",
        (
            Measure(
                "exporting a page",
                "cpu_s",
                "s of processor time",
                is_less_better=True,
                beside=(release("release.cpu_s"),),
            ),
            Measure("size of an exported page", "kb", "kB", is_less_better=True, beside=(release("release.kb"),)),
        ),
        quick=("--pages", "2", "--rounds", "1"),
        limit_s=900,
        is_detail=True,
    ),
)
