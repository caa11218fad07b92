"""Sorts the tool-call deltas of one choice into calls, however a provider numbers, names and cuts them."""

from dataclasses import dataclass
from typing import Any

from pydantic_core import to_json

from plugins.gateway.core.chat_forms import NO_IDS, call_id_of, merge_delta
from plugins.gateway.core.reading import Malformed, has_content, is_json


@dataclass(slots=True, eq=False)
class _Call:
    index: int = 0
    id: str = ""
    name: str = ""
    first_arguments: str = ""


def _is_custom(delta: dict[str, Any]) -> bool:
    """Some providers write an empty `custom` beside each function."""
    return has_content(delta.get("custom")) if delta.get("function") else bool(delta.get("custom"))


class ToolCalls:
    """`count` calls have gone out. Clients read a name only in a call's first delta, so `nameless` calls wait."""

    def __init__(self, answer_id: str) -> None:
        self.count = 0
        self.nameless: dict[_Call, dict[str, Any]] = {}
        self._answer_id = answer_id
        # The newest call with each index and id of the provider. None stands for any.
        self._known: dict[int | str | None, _Call] = {}

    def regular(self, given: dict[str, Any]) -> tuple[dict[str, Any] | None, str]:
        """The delta for the client, if there is one yet, and the arguments that `given` adds. Raises `Malformed`."""
        kind, member = ("custom", "input") if _is_custom(given) else ("function", "arguments")
        inner = dict(given.get(kind) or {})
        name, arguments = str(inner.pop("name", None) or ""), inner.get(member)
        if not isinstance(arguments, str):
            arguments = inner[member] = "" if arguments is None else to_json(arguments).decode()
        index = given["index"] if type(given.get("index")) is int else None
        call_id = "" if given.get("id") in NO_IDS else str(given["id"])
        call = self._continued(index, call_id, name, arguments) or _Call()
        call.id = call.id or call_id
        self._known[None] = self._known[index] = self._known[call.id or None] = call
        delta = {each: value for each, value in given.items() if each not in ("id", "type")} | {kind: inner}
        if call.name and name not in ("", call.name):
            if call.first_arguments:
                raise Malformed("a tool call changed its name")
            inner["name"] = name
        call.first_arguments = call.first_arguments or arguments
        if not call.name:
            if name or call_id or arguments:
                merge_delta(self.nameless.setdefault(call, {}), delta)
            if not name:
                return None, arguments
            call.index, call.name, self.count = self.count, name, self.count + 1
            delta = self.nameless.pop(call)
            delta |= {"id": call.id or call_id_of(self._answer_id, call.index), "type": kind}
            delta[kind]["name"] = name
        return delta | {"index": call.index}, arguments

    def _continued(self, index: int | None, call_id: str, name: str, arguments: str) -> _Call | None:
        """The call that a delta continues. Some servers send whole calls under one index, even without ids."""
        call, with_id = self._known.get(index), self._known.get(call_id)
        if call is None:
            return None if name else with_id
        if with_id is not None:
            return call if call.id == call_id else with_id
        if call_id and call.id:
            return None if (name and call.name) or is_json(call.first_arguments) else call
        is_next = index is None or (is_json(call.first_arguments) and (arguments or name != call.name))
        return None if name and call.name and is_next else call
