"""`quartet people`: lists and removes the people of the running host."""

from argparse import Namespace
from typing import Any, Final

from host.base.blocking_client import BlockingClient, NoAnswer
from host.base.errors import HostError
from host.commands import Exit
from host.commands.options import essentials_from
from host.commands.running_host import blocking_host_client
from host.commands.terminal import Terminal

_TIMEOUT_S: Final = 90.0


def run(arguments: Namespace, terminal: Terminal) -> int:
    client = blocking_host_client(essentials_from(arguments))._replace(timeout_s=_TIMEOUT_S)
    action = _list if arguments.action == "list" else _remove
    return action(client, arguments, terminal)


def _list(client: BlockingClient, arguments: Namespace, terminal: Terminal) -> int:
    document = _ask(client, "/-/people.json", None, "people")
    if arguments.json:
        terminal.json(document)
    elif document["people"]:
        rows = [(each["id"], each["name"], "; ".join(_lines(each["holds"]))) for each in document["people"]]
        terminal.table(("ID", "NAME", "HAS"), rows)
    elif not document["not_asked"]:
        terminal.line("Nobody has sessions, keys or boards.")
    terminal.problems([f"the list lacks the part of {line}" for line in _lines(document["not_asked"])])
    return Exit.FAILURE if document["not_asked"] else Exit.OK


def _remove(client: BlockingClient, arguments: Namespace, terminal: Terminal) -> int:
    body = {"id": arguments.id, "successor": arguments.boards_to}
    document = _ask(client, "/-/people/remove", body, "not_done")
    if arguments.json:
        terminal.json(document)
    else:
        name = document["person"]["name"]
        terminal.line(f"Removed {name} in part." if document["not_done"] else f"Removed {name}.")
        for line in _lines(document["notes"]):
            terminal.line(f"  {line}")
        terminal.line(document["reminder"])
    if not document["not_done"]:
        return Exit.OK
    terminal.problems([f"not complete in {line}" for line in _lines(document["not_done"])])
    option = "" if arguments.boards_to else " --boards-to ID names the boards' new owner."
    terminal.note(f"Repeat the command to finish.{option}")
    return Exit.FAILURE


def _lines(notes: list[dict[str, str]]) -> list[str]:
    lines = [f"{note['plugin']}: {note['text']}" for note in notes]
    return list(map(_printable, lines))


def _printable(line: str) -> str:
    """Plugins quote what users wrote, which must not control the terminal."""
    return "".join(char if char.isprintable() else " " for char in line)


def _ask(client: BlockingClient, path: str, body: dict[str, Any] | None, member: str) -> dict[str, Any]:
    """The host's answer, if it has this member. Raises `HostError` with the host's refusal."""
    try:
        status, answer = client.ask("GET" if body is None else "POST", path, body)
    except NoAnswer as error:
        if error.was_connected:
            raise HostError(f"the host's answer did not arrive: {error} — repeat the command") from None
        raise HostError(f"nothing answers at {client.base_url}: {error} — start `quartet run`") from None
    document: dict[str, Any] = answer or {}
    if member not in document:
        raise HostError(document.get("detail") or f"the host answered {status}")
    return document
