"""Commands written as one batch, never interleaved with others; also atomic within MULTI and EXEC."""

from collections.abc import Awaitable, Callable, Generator, Sequence
from contextlib import suppress
from types import TracebackType
from typing import Any, ClassVar, Final, NoReturn, Self

from redis.exceptions import DataError, ExecAbortError, ResponseError, WatchError

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.redis.commands import Commands
from host.services.redis.verbs import Packed, Verb, pack, pack_words, refuse_on_shared, shape, verb_of

# All of it is held in memory here and, with MULTI, at the server, which runs it in one go while everybody else waits.
COMMANDS_MAX: Final = 10_000
_TOO_MANY: Final = f"a pipeline holds at most {COMMANDS_MAX} commands: execute it in parts"

ExecutePacked = Callable[[bytes, int], Awaitable[list[Any]]]
# Runs commands on a cluster, as a transaction or not. Returns None, and sends nothing, if the server is a single one.
ExecuteBatch = Callable[[Sequence[Packed], bool], Awaitable[list[Any] | None]]
_MULTI: Final = pack(verb_of("MULTI"), ("MULTI",))
_EXEC: Final = pack(verb_of("EXEC"), ("EXEC",))


class Pipeline(Commands):
    """Stages commands (`pipe.set(…)` sends nothing), and sends them as one unit with `await pipe.execute()`.

    For one task. A `transaction` is all or nothing at the server, but not a rollback: a command that fails when it is
    run leaves the effects of the others (Redis documentation, "Transactions").

    On a cluster, the keys of a transaction need one hash tag. Other pipelines are split by node, and keep their order
    per key.
    """

    is_staging: ClassVar[bool] = True

    def __init__(
        self, execute_packed: ExecutePacked, *, transaction: bool, execute_batch: ExecuteBatch | None = None
    ) -> None:
        self._execute_batch = execute_batch
        self._execute_packed = execute_packed
        self._transaction = transaction
        self._staged: list[tuple[Verb, tuple[Any, ...], dict[str, Any]]] = []

    def execute_command(self, *args: Any, **options: Any) -> Self:
        """Stage a command; returns the pipeline.

        Raises:
            HostError: a command that may not stand in a pipeline (it blocks, or changes the connection).
            redis.exceptions.DataError: more than `COMMANDS_MAX` commands.
        """
        verb = verb_of(args[0])
        if verb.is_risky:
            refuse_on_shared(verb, args)
        if len(self._staged) >= COMMANDS_MAX:
            raise DataError(_TOO_MANY)
        self._staged.append((verb, args, options))
        return self

    def __len__(self) -> int:
        return len(self._staged)

    def __bool__(self) -> bool:
        return True

    def __await__(self) -> Generator[Any, None, Self]:
        """`await pipe.set(…)` does no more than `pipe.set(…)`, as in redis-py."""
        return self._itself().__await__()

    async def _itself(self) -> Self:
        return self

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._staged.clear()

    async def execute(self, raise_on_error: bool = True) -> list[Any]:
        """Send the staged commands and return the replies in order. Always leaves the pipeline empty.

        Cancelled, the unit may be carried out or not, but never in part when it is a transaction.

        Raises:
            redis.exceptions.ResponseError: of the first command that failed; with `raise_on_error=False` it stands
                among the replies instead. A transaction that the server refused to queue is raised either way.
            CrossSlot: on a cluster, keys that must share a slot do not; nothing was sent.
            redis.exceptions.WatchError: a watched key has changed; nothing was done.
            ServiceUnavailable: nothing was done. With `raise_on_error=False` it stands among the replies instead, for a
                command that the server cannot do now.
            OutcomeUnknown: as for a single command, for the whole unit; or some commands were carried out, and others
                the server cannot do now.
        """
        staged, self._staged = self._staged, []
        if not staged:
            return []
        packed = [pack(verb, args) for verb, args, _ in staged]
        replies = None
        if self._execute_batch is not None:
            batch = [(verb, args, data) for (verb, args, _), data in zip(staged, packed, strict=True)]
            replies = await self._execute_batch(batch, self._transaction)
        if replies is None:
            packed = [_MULTI, *packed, _EXEC] if self._transaction else packed
            replies = await self._execute_packed(b"".join(packed), len(packed))
        if self._transaction:
            replies = self._executed(staged, replies)
        results = [_shape(command, reply) for command, reply in zip(staged, replies, strict=True)]
        for place, result in enumerate(results):
            if isinstance(result, Exception):
                _annotate(result, place, staged[place][0])
                if raise_on_error:
                    _raise_for_unit(result, results)
        return results

    @staticmethod
    def _executed(staged: list[tuple[Verb, tuple[Any, ...], dict[str, Any]]], replies: list[Any]) -> list[Any]:
        multi, *queued, executed = replies
        if isinstance(executed, Exception):
            refused = multi if isinstance(multi, Exception) else executed
            for place, reply in enumerate(queued):
                if isinstance(reply, Exception) and isinstance(executed, ExecAbortError):
                    _annotate(reply, place, staged[place][0])
                    raise reply from executed
            raise refused
        if executed is None:
            raise WatchError("a watched key has changed: nothing was done, read again and try again")
        results: list[Any] = executed
        return results


def pack_many(commands: Sequence[tuple[Any, ...]]) -> tuple[Verb, list[bytes]]:
    """Check and pack commands of one name, by the rules of a pipeline. There must be some."""
    if len(commands) > COMMANDS_MAX:
        raise DataError(_TOO_MANY)
    if len({args[0] for args in commands}) > 1:
        raise DataError("these commands have different names: use a pipeline")
    verb = verb_of(commands[0][0])
    if verb.is_risky:
        for args in commands:
            refuse_on_shared(verb, args)
    if not verb.words:
        # `pack` explains or converts the arguments that this refuses.
        with suppress(TypeError):
            return verb, list(map(pack_words, commands))
    return verb, [pack(verb, args) for args in commands]


def _shape(command: tuple[Verb, tuple[Any, ...], dict[str, Any]], reply: Any) -> Any:
    verb, _, options = command
    try:
        return shape(verb, reply, options)
    except Exception as error:
        return error


def _raise_for_unit(error: Exception, results: list[Any]) -> NoReturn:
    """Raise the first error among the results. `ServiceUnavailable` says that nothing was done, and must be true."""
    if isinstance(error, ServiceUnavailable) and any(
        isinstance(result, OutcomeUnknown) or not isinstance(result, Exception) for result in results
    ):
        raise OutcomeUnknown(f"the pipeline was carried out in part: {error}") from error
    raise error


def _annotate(error: Exception, place: int, verb: Verb) -> None:
    """Say which command it was: without its arguments, which may be secret."""
    if isinstance(error, ResponseError):
        error.args = (f"command {place + 1} of the pipeline ({verb.name}): {error}", *error.args[1:])
