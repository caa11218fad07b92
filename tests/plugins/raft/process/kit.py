"""Runs an operator's command in a thread, while the nodes run in the loop of the test."""

import socket
from argparse import ArgumentParser

import trio

from host.api import PlainCommand, serve
from host.commands.plain import Context

BY_URL = Context("raft", settings=None)
"""Enough for a command that is given `--url`."""


async def run(command: PlainCommand, *words: object, ctx: object = BY_URL) -> int:
    parser = ArgumentParser()
    command.arguments(parser)
    given = parser.parse_args([str(word) for word in words])
    return await trio.to_thread.run_sync(command.run, ctx, given, abandon_on_cancel=True)


async def run_against(answer: bytes | str, command: PlainCommand, *words: object) -> int:
    """Run a command against a stand-in that always sends these bytes, or redirects to this URL; "" is its own."""

    async def app(scope, receive, send):
        if isinstance(answer, str):
            status, headers, body = 307, [(b"location", answer.encode())], b""
        else:
            status, headers, body = 200, [], answer
        await send({"type": "http.response.start", "status": status, "headers": headers})
        await send({"type": "http.response.body", "body": body})

    listener = socket.create_server(("127.0.0.1", 0))
    listener.setblocking(False)
    url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    if isinstance(answer, str):
        answer = answer or url
    async with trio.open_nursery() as nursery:
        await nursery.start(serve, app, [listener])
        code = await run(command, *words, "--url", url)
        nursery.cancel_scope.cancel()
    return code
