"""Runs the proof of each card once after the host has started, so that the overview shows measured results."""

import time
from collections.abc import Sequence
from typing import Any, Final

import httpx
import structlog
import trio

from host.base.crashes import first_line
from host.cards import Card
from host.descriptors import ASGIApp, Receive, Scope, Send
from host.http.guards.administrator import FROM_HOST
from host.runtime.status import Site
from host.runtime.supervisor import UP
from host.workers.link import WorkerLink

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

PROOF_TIMEOUT_S: Final = 60.0
RETRY_PAUSE_S: Final = 1.0
ATTEMPT_PAUSES_S: Final = (5.0, 15.0, 60.0, 300.0, 900.0, 3600.0)
"""The pauses before further attempts at a proof that timed out, failed to run or could not decide."""
_NOT_YET: Final = (429, 503)
"""A visitor runs the same proof, or the system is still starting."""


class StartProofs:
    """Posts each proof through the dispatcher, as its button does, and keeps the result in `site.proofs`.

    It is also the ASGI app in front of the dispatcher. A plugin refuses a second proof while one runs, so a visitor's
    request waits here until the host's own has ended.
    """

    def __init__(self, dispatcher: ASGIApp, site: Site, allowed_hosts: Sequence[str]) -> None:
        self._dispatcher = dispatcher
        self._site = site
        self._host_name = allowed_hosts[0].replace("*", "quartet") if allowed_hosts else "localhost"
        self._running: dict[str, trio.Event] = {}
        self._one_at_a_time = trio.Lock()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if self._running and (ended := self._running.get(scope.get("path", ""))) is not None:
            await ended.wait()
        await self._dispatcher(scope, receive, send)

    async def run(self, link: WorkerLink | None) -> None:
        """Run the proofs one at a time, each when its plugin is up for the first time, until cancelled.

        Of several workers only the leader runs them, because it has all plugins.
        """
        while link is not None and not link.leads:  # noqa: ASYNC110 (the link has one listener, the membership)
            await trio.sleep(RETRY_PAUSE_S)
        supervisor = self._site.supervisor
        begun: set[str] = set()
        async with trio.open_nursery() as nursery:
            while True:
                changed = supervisor.next_change()
                for name in tuple(supervisor.units):
                    if name not in begun and self._card_to_prove(name) is not None:
                        begun.add(name)
                        nursery.start_soon(self._prove, name)
                await changed.wait()

    def _card_to_prove(self, plugin: str) -> Card | None:
        unit = self._site.supervisor.units.get(plugin)
        card = unit.card if unit is not None and unit.state in UP else None
        return card if card is not None and card.proof_url and card.proves_at_start else None

    async def _prove(self, plugin: str) -> None:
        """Try until the proof gives a verdict. A machine is often busiest just after its start."""
        states = self._site.proof_states
        for pause_s in (0, *ATTEMPT_PAUSES_S):
            states[plugin] = "waiting"
            await trio.sleep(pause_s)
            while self._card_to_prove(plugin) is None:
                await self._site.supervisor.next_change().wait()
            async with self._one_at_a_time:
                card, states[plugin] = self._card_to_prove(plugin), "running"
                if card is not None and await self._attempt(plugin, card):
                    break
        del states[plugin]

    async def _attempt(self, plugin: str, card: Card) -> bool:
        """Run the proof once, and return whether it gave a verdict."""
        self._running[card.proof_url] = trio.Event()
        try:
            with trio.fail_after(PROOF_TIMEOUT_S):
                result = await self._post(card)
            # The overview is sent every second, so it leaves out timelines and other nested members.
            summary = {name: value for name, value in result.items() if not isinstance(value, list | dict)}
        except Exception as error:
            log.warning("the proof for the overview did not run", plugin=plugin, reason=first_line(error))
            return False
        finally:
            self._running.pop(card.proof_url).set()
        self._site.proofs[plugin] = {"measured_at": time.time(), "result": summary}
        return summary.get("verdict") != "unknown"

    async def _post(self, card: Card) -> Any:
        async def as_host(scope: Scope, receive: Receive, send: Send) -> None:
            await self._dispatcher({**scope, FROM_HOST: True}, receive, send)

        transport, headers = httpx.ASGITransport(as_host), {"Host": self._host_name}
        async with httpx.AsyncClient(transport=transport, base_url="http://localhost", headers=headers) as http:
            while True:
                response = await http.post(card.proof_url, json=dict(card.proof_body))
                if response.status_code not in _NOT_YET:
                    return response.raise_for_status().json()
                await trio.sleep(RETRY_PAUSE_S)
