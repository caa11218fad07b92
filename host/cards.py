"""A plugin's card on the home page, and the answer of its proof."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, cast, get_args

from pydantic import BaseModel, ConfigDict, Field

Colour = Literal["amber", "violet", "teal", "blue", "pink", "brown", "slate"]


@dataclass(frozen=True, slots=True)
class Figure:
    """One live number on a `Card`."""

    label: str
    """The words that name the number."""
    value: float | str | None
    """The number. None means that nothing has been measured yet."""
    unit: str = ""
    """The number's unit."""
    measured_at: float | None = None
    """The time of the measurement, in Unix seconds."""
    adds_up: bool = False
    """With several workers, True shows the sum of their values. Otherwise the card shows the newest value."""
    source: str = ""
    """What was measured, such as demo traffic. The card shows it once, above all figures with that source. Since plugin
    API 1.4.
    """


class Proof(BaseModel):
    """The answer to `Card.proof_url`, which the card shows. Since plugin API 1.9.

    ```python
    return json_response(Proof(verdict="holds", sentence="Each of 200 jobs ran once.", seed=seed))
    ```

    It is a pydantic model that keeps further members. Declare them in a subclass, so that `/openapi.json` has them.
    """

    model_config = ConfigDict(extra="allow")

    verdict: Literal["holds", "broke", "unknown"]
    """The card shows "holds" as Passed, and "broke" as Failed. "unknown" means that the proof could not decide."""
    sentence: str
    """What happened, with the measured numbers."""
    seed: int | None = None
    """The number that decided the proof's random choices. Keep it below 2**53, so that browsers read it exactly."""
    seed_note: str = ""
    """What the seed chose, or how to repeat the run. By default the card shows only the seed."""
    url: str = Field(default="", pattern=r"^(/([^/\\].*)?)?$")
    """The path of a page of this site with the evidence. The card links to it."""


@dataclass(frozen=True, slots=True)
class RealUse:
    """What a plugin is good for, which the home page lists under "Beyond the demos". Since plugin API 1.9."""

    title: str
    """A short heading."""
    text: str
    """One or two sentences."""
    href: str
    """The address of the link below the text."""
    link_text: str
    """The words of that link."""


@dataclass(frozen=True, slots=True)
class Card:
    """Presents the plugin on the host's home page, with live numbers. The hook `quartet_card` returns it."""

    title: str
    """The card's title."""
    href: str
    """The address that the card links to."""
    hard_thing: str
    """A short heading that names the problem that the plugin solves."""
    promise: str
    """One sentence that says what the plugin guarantees."""
    figures: Callable[[], Awaitable[Sequence[Figure]]]
    """An async function that returns a list of `Figure` objects within a second."""
    proof_url: str = ""
    """The address to which the card's button posts. It answers a `Proof`. A card without this address has no button."""
    proof_body: Mapping[str, Any] = field(default_factory=dict)
    """The JSON body that the button posts."""
    proves_at_start: bool = False
    """If true, the host posts to `proof_url` once after its start, as an administrator, and the card shows the result.
    """
    button: str = "Run the proof"
    """The label of the button. This and the following attributes exist since plugin API 1.9."""
    steps: tuple[str, ...] = ()
    """The steps of the proof as short sentences, which the card shows in place of `promise` and lights one by one. The
    last one lights only if the proof has passed.
    """
    picture_url: str = ""
    """The address of a JavaScript module that [plays the proof on the card](docs/plugins/browser.md#a-cards-picture).
    """
    colour: Colour | None = None
    """The plugin's colour on the whole site. Each of these has enough contrast in the light and in the dark theme."""
    emblem: str = ""
    """An `<svg viewBox="0 0 96 48">` element as text, which the card shows until its picture plays.

    Draw with `currentColor`, and with `var(--voice)` for the plugin's colour. The page takes the text as it is, and
    its Content-Security-Policy forbids `style`.
    """
    summary: str = ""
    """A few words for the list at the top of the home page. By default that list shows `hard_thing`."""
    score: tuple[str, str] | None = None
    """The number that this list shows, as a member of the `Proof` and a label, such as `("lost", "jobs lost")`."""
    real_use: RealUse | None = None
    """A `RealUse` for the home page."""
    extra_html: str = ""
    """HTML for the end of the card on the home page, while the plugin runs. The page takes the text as it is."""

    def __post_init__(self) -> None:
        if self.colour not in (None, *get_args(Colour)):
            raise ValueError(f"colour is one of {', '.join(get_args(Colour))}; found {self.colour!r}")
        if isinstance(cast(object, self.steps), str):
            raise TypeError("steps is a tuple of sentences; a single one needs a comma after it")
        if self.emblem and "<svg" not in str(self.emblem):
            raise ValueError("emblem is the text of an <svg> element; read a file with Path.read_text")
        if self.score is not None and len(self.score) != 2:
            raise ValueError(f'score is a member and a label, such as ("lost", "jobs lost"); found {self.score!r}')
