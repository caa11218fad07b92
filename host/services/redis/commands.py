"""redis-py's command methods for our connections, and Lua scripts.

redis-py's command classes build arguments and know nothing of sockets. Here they call an
`execute_command` that may be a shared connection, a dedicated one or a pipeline. Replies are bytes: nothing is
decoded.
"""

import hashlib
from collections.abc import Iterable, Sequence
from typing import Any, ClassVar, Final

import redis
from redis.commands import AsyncCoreCommands
from redis.exceptions import NoScriptError
from redis.typing import AsyncClientProtocol

_ENCODER: Final = redis.Redis().get_encoder()


class Script:
    """A Lua script, sent by its SHA-1, and in full only when the server does not know it. For any number of tasks.

    After `SCRIPT FLUSH` or a restart of the server the first calls answer NOSCRIPT, nothing was run then, and EVAL
    runs and stores it in one step: no reply of the caller's can fall between the loading and the running.
    """

    __slots__ = ("_commands", "sha", "text")

    def __init__(self, commands: "Commands", text: str | bytes) -> None:
        self._commands = commands
        self.text = text
        # Redis's name for the script, not a secret.
        self.sha = hashlib.sha1(text.encode() if isinstance(text, str) else text, usedforsecurity=False).hexdigest()

    async def __call__(
        self, keys: Sequence[Any] = (), args: Iterable[Any] = (), client: "Commands | None" = None
    ) -> Any:
        """Run the script and return its reply.

        With a pipeline as `client` it is staged, in full: within MULTI a NOSCRIPT could not be mended any more.
        """
        commands = self._commands if client is None else client
        rest = (len(keys), *keys, *args)
        if commands.is_staging:
            return commands.execute_command("EVAL", self.text, *rest)
        try:
            return await commands.execute_command("EVALSHA", self.sha, *rest)
        except NoScriptError:
            return await commands.execute_command("EVAL", self.text, *rest)


class Commands(AsyncCoreCommands, AsyncClientProtocol):  # type: ignore[misc]
    """redis-py's command methods; a subclass says in `execute_command(name, *args)` what becomes of a command.

    redis-py declares attributes for its own clients, which the methods do not use: to mypy, subclasses are abstract.
    """

    is_staging: ClassVar[bool] = False

    def get_encoder(self) -> Any:
        """The encoder used by redis-py's helpers."""
        return _ENCODER

    def get_connection_kwargs(self) -> dict[str, Any]:
        """Provided for redis-py's helpers, which find no options here: replies are not decoded."""
        return {}

    def register_script(self, script: str | bytes) -> Script:  # type: ignore[override]
        """A callable `await script(keys=[…], args=[…])` for a Lua script."""
        return Script(self, script)

    # redis-py's own `watch` and `unwatch` do nothing but warn that a pipeline should be called instead.
    async def watch(self, *names: Any) -> bool:  # type: ignore[override]
        """Let the next transaction on this connection fail when one of the keys has changed until then."""
        return bool(await self.execute_command("WATCH", *names))

    async def unwatch(self) -> bool:  # type: ignore[override]
        """Forget all watched keys."""
        return bool(await self.execute_command("UNWATCH"))

    def set(  # type: ignore[override]
        self,
        name: Any,
        value: Any,
        ex: Any = None,
        px: Any = None,
        nx: bool = False,
        xx: bool = False,
        keepttl: bool = False,
        get: bool = False,
        **others: Any,
    ) -> Any:
        """redis-py's `set`, with its arguments and results: True when set, None when NX or XX prevented it.

        The usual forms go round redis-py's argument checks, which cost 2 µs a call, more than the rest of a call of
        ours.
        """
        if ex is None and not (xx or keepttl or get or others):
            if px is None:
                return (
                    self.execute_command("SET", name, value, "NX") if nx else self.execute_command("SET", name, value)
                )
            if type(px) is int:
                if nx:
                    return self.execute_command("SET", name, value, "NX", "PX", px)
                return self.execute_command("SET", name, value, "PX", px)
        return super().set(name, value, ex, px, nx, xx, keepttl, get, **others)
