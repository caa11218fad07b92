"""Checks a group from outside, against what its operator knows. Each check returns its complaint, or ""."""

import time
from base64 import b64encode
from collections.abc import Callable, Collection
from typing import Final

import httpx

from tests.plugins.raft.process.years.machine import Machine
from tests.waiting import PATIENCE_S

POLL_S: Final = 0.2


def settled(check: Callable[[], str]) -> str:
    """Repeat a check until it has no complaint. Returns the last complaint if that takes too long."""
    deadline_s = time.monotonic() + PATIENCE_S
    while (complaint := check()) and time.monotonic() < deadline_s:
        time.sleep(POLL_S)
    return complaint


def check_ready(machines: Collection[Machine]) -> str:
    for machine in machines:
        if machine.process is not None and machine.process.poll() is not None:
            return f"node {machine.number} has exited: {machine.log().splitlines()[-1]}"
        if "leader" not in machine.get("/readyz"):
            return f"node {machine.number} is not ready: {machine.get('/status').get('problem')}"
    return ""


def check_waiting(machine: Machine) -> str:
    """A node that was started with `--join` has found its group."""
    problem = machine.get("/status").get("problem", "")
    return "" if "waits for a leader" in problem else f"node {machine.number} does not wait to be added: {problem}"


def check_lists(members: Collection[Machine]) -> str:
    """Each running node is in the same group, knows where all members are, and reaches those that run."""
    wanted = {one.number: ("voter", one.address, one.url, one.process is not None) for one in members}
    identities = set()
    for machine in (one for one in members if one.process is not None):
        answer = machine.get("/members")
        identities.add(answer.get("identity"))
        told = answer.get("members", ())
        found = {one["id"]: (one["role"], one["address"], one["url"], one["is_connected"]) for one in told}
        for number in sorted(wanted.keys() | found.keys()):
            if found.get(number) != wanted.get(number):
                return f"node {machine.number} has node {number} as {found.get(number)}, not as {wanted.get(number)}"
    return "" if len(identities) == 1 else f"the nodes are in {len(identities)} groups"


def check_keys(machines: Collection[Machine], keys: Collection[str]) -> str:
    for machine in machines:
        found = {item["key"] for item in machine.get("/kv").get("items", ())}
        if found != set(keys):
            return f"node {machine.number} lacks the keys {set(keys) - found}, and has the keys {found - set(keys)}"
    return ""


def check_lock(machines: Collection[Machine], name: str) -> str:
    """Ask each node for the same lock. The key exists afterwards."""
    key = b64encode(name.encode()).decode()
    is_free = {"key": key, "target": "CREATE", "create_revision": "0"}
    request = {"compare": [is_free], "success": [{"request_put": {"key": key, "value": key}}]}
    grants = []

    def ask(machine: Machine) -> str:
        try:
            answer = httpx.post(f"{machine.url}/v3/kv/txn", json=request, timeout=10, trust_env=False)
        except httpx.TransportError as error:
            return f"node {machine.number} does not answer: {error}"
        if answer.json().get("succeeded"):
            grants.append(machine.number)
        return "" if answer.is_success else f"node {machine.number} takes no write: {answer.text}"

    for machine in machines:
        if complaint := settled(lambda machine=machine: ask(machine)):
            return complaint
    return f"the nodes {grants} grant the same lock" if len(grants) > 1 else ""
