"""Records the office's forms in Postgres, so that a form that is sent twice acts once, on any number of hosts."""

from dataclasses import dataclass
from typing import Final

import trio

from host.api import Postgres

KEPT_S: Final = 45 * 86_400
"""How long a form is remembered. A browser keeps the cookie that the form needs for a much shorter time."""
PRUNED_MAX: Final = 100
"""Old rows that one new form deletes."""
WAIT_S: Final = 15.0
"""How long after the first request a repeat waits for its answer. Then the outcome counts as unknown."""
LOOK_INTERVAL_S: Final = 0.05

_BEGIN: Final = """
WITH pruned AS (
    DELETE FROM frontrow.sent_forms WHERE digest IN (
        SELECT digest FROM frontrow.sent_forms
         WHERE sent_at < statement_timestamp() - make_interval(secs => %(kept_s)s) AND digest <> %(digest)s
         ORDER BY sent_at LIMIT %(pruned_max)s FOR UPDATE SKIP LOCKED)
)
INSERT INTO frontrow.sent_forms (digest) VALUES (%(digest)s) ON CONFLICT DO NOTHING
"""
_FIND: Final = """
SELECT state = 'working' AND sent_at > clock_timestamp() - make_interval(secs => %s), state = 'done', location, document
  FROM frontrow.sent_forms WHERE digest = %s
"""
_END: Final = "UPDATE frontrow.sent_forms SET state = %s, location = %s, document = %s WHERE digest = %s"
_FORGET: Final = "DELETE FROM frontrow.sent_forms WHERE digest = %s"


@dataclass(frozen=True, slots=True)
class Outcome:
    """What became of a form. Unless `is_done`, nobody knows whether it acted.

    The answer was a redirect to `location`, a JSON `document`, or a page if both are empty.
    """

    is_done: bool
    location: str = ""
    document: str = ""


class SentForms:
    """Safe for any number of tasks and hosts. A digest stands for one form with its action and content."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres

    async def begin(self, digest: bytes) -> Outcome | None:
        """The outcome of an earlier request. None if there is none: the caller acts, then calls `end` or `forget`.

        Waits up to `WAIT_S` for a request that is under way.
        """
        values = {"digest": digest, "kept_s": KEPT_S, "pruned_max": PRUNED_MAX}
        deadline = trio.current_time() + WAIT_S
        while not await self._postgres.execute(_BEGIN, values):
            row = await self._postgres.fetch_one(_FIND, [WAIT_S, digest])
            if row is not None and not row[0]:
                return Outcome(*row[1:])
            if trio.current_time() >= deadline:
                return Outcome(is_done=False)
            await trio.sleep(LOOK_INTERVAL_S)
        return None

    async def end(self, digest: bytes, outcome: Outcome) -> None:
        """Keep the outcome for repeats."""
        state = "done" if outcome.is_done else "unknown"
        await self._postgres.execute(_END, [state, outcome.location, outcome.document, digest])

    async def forget(self, digest: bytes) -> None:
        """The form was refused and did nothing, so it may be sent again."""
        await self._postgres.execute(_FORGET, [digest])
