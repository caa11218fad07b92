"""The bodies of Liveboard's HTTP API."""

from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, field_validator, model_validator

from host.api import Proof
from plugins.liveboard.core.operations import COORDINATE_MAX

PROOF_SEEDS_MAX = 500
VISITOR_SEEDS_MAX = 100
"""About a second of work, and twice what the overview asks for."""
LOOKUPS_MAX = 100


def _refuse_boolean(value: object) -> object:
    """pydantic would read `true` as 1."""
    if isinstance(value, bool):
        raise ValueError("expected a number, not true or false")
    return value


_Coordinate = Annotated[int, Field(ge=-COORDINATE_MAX, le=COORDINATE_MAX), BeforeValidator(_refuse_boolean)]
_Length = Annotated[int, Field(ge=1, le=2 * COORDINATE_MAX), BeforeValidator(_refuse_boolean)]


class RequestBody(BaseModel):
    """Refuses unknown fields."""

    model_config = ConfigDict(extra="forbid")


class RoomRequest(RequestBody):
    """A room to be made. Its title is text without NUL, which Postgres cannot keep."""

    title: str = Field("", max_length=96, pattern=r"^[^\x00]*$", description="The title. Defaults to “Untitled”.")
    access: Literal["open", "link"] = Field("link", description="Who may enter: whoever has the address, or a link.")
    others: bool = Field(True, description="Whether people may edit each other's drawings.")
    password: str = Field("", max_length=128, description="The password for entering; empty for none.")
    listed: bool = Field(False, description="Whether every visitor finds it in the list of rooms.")

    @model_validator(mode="after")
    def _listed_is_open(self) -> Self:
        if self.listed and (self.access != "open" or self.password):
            raise ValueError('listed: only a room with the access "open" and without a password can be listed')
        return self


class RoomAnswer(BaseModel):
    """A newly created room and its links. Keep the owner key: only its holder can get it again."""

    room: str
    title: str
    access: str
    edit_url: str
    view_url: str
    edit_key: str
    view_key: str
    owner_url: str
    owner_key: str
    listed: bool = Field(False, description="Whether the list of rooms has it.")


class RulesRequest(RequestBody):
    """The owner's rules for everybody else. A missing field stays as it is."""

    frozen: bool | None = Field(None, description="Whether only the owner may change the board.")
    others: bool | None = Field(None, description="Whether people may edit each other's drawings.")
    view: tuple[_Coordinate, _Coordinate, _Length, _Length] | None = Field(
        None, description="Brings all open pages to this x, y, width and height, in eighths of a pixel."
    )


class Lookup(RequestBody):
    """A room, and the key of a link to it."""

    room: str = Field(pattern=r"^[a-z0-9][a-z0-9-]{0,63}$")
    key: str = Field("", max_length=128)


class LookupRequest(RequestBody):
    """The rooms to look up."""

    rooms: list[Lookup] = Field(max_length=LOOKUPS_MAX)


class ProofRequest(RequestBody):
    """How much of the simulated network to play."""

    seed: int | None = Field(None, ge=0, le=2**53 - 1, description="The first seed. It is random by default.")
    seeds: int = Field(50, ge=1, le=PROOF_SEEDS_MAX, description="The number of consecutive seeds.")

    _only_numbers = field_validator("seed", "seeds", mode="before")(_refuse_boolean)


class PasswordRequest(BaseModel):
    """A room's new password."""

    model_config = ConfigDict(extra="forbid")

    password: str = Field(min_length=1, max_length=128)


class ProofAnswer(Proof):
    """The result: `holds` if all replicas converged for every seed and nothing acknowledged was lost."""

    seed: int
    seeds: int
    converged: int
    operations: int
    events: int
    counts: dict[str, int]
    faults: list[Any]
    digest: str
    elapsed_ms: float

    @classmethod
    def of(cls, played: Mapping[str, Any]) -> Self:
        """The simulation's result, with its words."""
        seeds = played["seeds"]
        sentence = (
            f"{played['converged']} of {seeds} runs on a bad network ended equal, with {played['operations']:,} "
            f"operations saved and {played['counts'].get('lost', 0):,} messages lost on the way, "
            f"in {played['elapsed_ms']:,.0f} ms."
        )
        seed_note = f"To repeat: quartet liveboard soak --seed {played['seed']} --seeds {seeds}"
        return cls(**played, sentence=sentence, seed_note=seed_note)
