"""The judges' plugin. It filters answers, and writes each charge into a file beside itself."""

import json
import re
from dataclasses import asdict
from pathlib import Path

from host.api import PluginInfo, hookimpl
from plugins.gateway.extension import Charge, Filter, ModelRequest, Observer, Text

MARK = "\N{OPEN BOX}"
CHARGES = "charges.jsonl"
_OPAQUE = re.compile(r"[\w+/=:-]{200,}", re.ASCII)


class _Marking(Filter):
    """For the key `rewritten`, a space that remains shows a text that the filter has not seen."""

    async def answer(self, request: ModelRequest, text: Text) -> None:
        if request.key == "rewritten":
            # A real filter would damage a signature only now and then, for example where it has many digits.
            text.value = MARK if _OPAQUE.fullmatch(text.value) else text.value.replace(" ", MARK)

    def hold(self, request: ModelRequest, text: Text) -> int:
        if request.key == "read":
            return super().hold(request, text)
        return len(text.value.rpartition(" ")[2])


class _Charges(Observer):
    async def charged(self, charge: Charge) -> None:
        with Path(__file__).with_name(CHARGES).open("a") as file:
            print(json.dumps(asdict(charge)), file=file)


@hookimpl
def quartet_info() -> PluginInfo:
    return PluginInfo(summary="Serves the judges.", requires_api="1.5", extends=("gateway",))


@hookimpl
def quartet_gateway_filter() -> Filter:
    return _Marking()


@hookimpl
def quartet_gateway_observer() -> Observer:
    return _Charges()
