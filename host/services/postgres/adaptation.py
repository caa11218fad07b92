"""Converts values between Python and Postgres with psycopg's adapters, and caches the adapters.

psycopg looks up a dumper for each type of parameter and a loader for each type of column, which costs more than the
conversion. So a connection keeps one `Transformer` for all its statements. What a dumper or a loader does can depend on
settings of the session (the time zone, the style of dates), so a change of these discards it.
"""

from typing import Any, cast

import psycopg
from psycopg import adapt, pq
from psycopg.abc import AdaptContext, Transformer
from psycopg.adapt import AdaptersMap
from psycopg.rows import TupleRow

PGresult = pq.abc.PGresult

_TUPLES_OK = pq.ExecStatus.TUPLES_OK


class Adaptation:
    """The adapters of a connection or a cursor, and psycopg's context (`psycopg.abc.AdaptContext`) for them.

    `is_adjusted` says whether somebody may have registered others.
    """

    __slots__ = ("_map", "_settings", "_transformer", "is_adjusted", "pgconn")

    def __init__(self, pgconn: pq.abc.PGconn, template: AdaptersMap | None = None) -> None:
        self.pgconn = pgconn
        self._map = AdaptersMap(psycopg.adapters if template is None else template)
        self._transformer: Transformer | None = None
        self._settings: tuple[bytes | None, ...] = ()
        self.is_adjusted = False

    @property
    def adapters(self) -> AdaptersMap:
        """The adapters, as psycopg's classes read them."""
        return self._map

    @property
    def connection(self) -> Any:
        """The object from which psycopg's adapters read session settings; they need only its `pgconn`."""
        return self

    def adjustable(self) -> AdaptersMap:
        """The adapters for somebody who may register others in them, now or later."""
        self.is_adjusted = True
        return self._map

    def transformer(self) -> Transformer:
        """The transformer for the session's current state. Valid until the next await."""
        if self.is_adjusted:
            # It serves once. If it were kept, each cursor with adapters of its own would leave a reference cycle.
            return adapt.Transformer(cast(AdaptContext, self))
        status = self.pgconn.parameter_status
        settings = (status(b"TimeZone"), status(b"DateStyle"), status(b"IntervalStyle"))
        if self._transformer is None or settings != self._settings:
            self._settings = settings
            self._transformer = adapt.Transformer(cast(AdaptContext, self))
        return self._transformer

    def load(self, result: PGresult, start: int, end: int) -> list[TupleRow]:
        """Rows of a result as tuples.

        Raises:
            psycopg.ProgrammingError: it has none, as that of an UPDATE without RETURNING.
        """
        if result.status != _TUPLES_OK:
            raise psycopg.ProgrammingError(f"the statement gives no rows ({(result.command_status or b'').decode()})")
        transformer = self.transformer()
        transformer.set_pgresult(result)
        rows = transformer.load_rows(start, end, tuple)
        transformer.set_pgresult(None)
        return rows

    def forget_result(self) -> None:
        """Let go of the result that was converted last, whose memory would be kept until the next."""
        if self._transformer is not None:
            self._transformer.set_pgresult(None)

    def reset(self) -> None:
        """Let go of everything looked up; it refers back to this object."""
        self._transformer = None
