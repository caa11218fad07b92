"""A node's own HTTP API, beside etcd's: store, members and backup."""

from collections.abc import Awaitable, Callable
from typing import TypeVar

import trio
from pydantic import BaseModel, ConfigDict, Field, field_validator

from host.api import HttpProblem, OutcomeUnknown, Request, Response, Router, json_response
from host.api import Operation as HttpOperation
from plugins.raft import kv_client
from plugins.raft.kv_client import Answer, Session
from plugins.raft.kv_routes import KvRoutes
from plugins.raft.process.backup import send_backup
from plugins.raft.process.login import knows_secret
from plugins.raft.process.store_routes import StoreRoutes
from plugins.raft.process.upkeep import wait_for_revisions
from plugins.raft.process.watch import Feed
from plugins.raft.receipts import ReceiptSessions
from quartet_raft.core.effects import Role
from quartet_raft.core.kv import Operation, encode_operation
from quartet_raft.core.store import Store
from quartet_raft.network.directory import Directory, parse_address
from quartet_raft.network.members import Members, MembershipError
from quartet_raft.network.options import NodeOptions
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner, NodeStopped
from quartet_raft.snapshot_task import freeze

Result = TypeVar("Result")


class ProcessStore:
    """Operations on one node. Writes at another than the leader are answered 307, with the leader's address."""

    def __init__(self, runner: NodeRunner, store: Store, directory: Directory, timeout_s: float) -> None:
        self._runner = runner
        self._store = store
        self._directory = directory
        self._timeout_s = timeout_s

    async def register(self, node: int | None) -> int:
        """Open a session."""
        return await self.call(node, "/kv/sessions", lambda: kv_client.register(self._runner, self._timeout_s))

    async def write(self, operation: Operation, session: Session | None, node: int | None) -> Answer:
        """Have an operation applied."""
        return await self.change(encode_operation(operation), KvRoutes.path_of(operation.key), session, node)

    async def change(self, command: bytes, path: str, session: Session | None, node: int | None) -> Answer:
        """Have any command of the store applied; `path` is where the leader takes it."""
        answer = await self.call(node, path, lambda: self._write(command, session))
        if isinstance(sessions := self._runner.machine, ReceiptSessions):
            answer = kv_client.as_first_answered(answer, sessions.take_repeat(answer.index))
        return answer._replace(node=self._directory.number)

    async def _write(self, command: bytes, session: Session | None) -> Answer:
        """Write behind the store's first `Configure`. Before that entry, a lifetime would make the command fail."""
        node = self._runner.node
        if not self._store.revision:
            if node.role is not Role.LEADER:
                raise NotTaken("not-leader" if node.leader else "no-leader", node.leader)
            if not await wait_for_revisions(self._store):
                raise NotTaken("no-leader", 0)
        return await kv_client.write_command(self._runner, command, session, self._timeout_s)

    async def read(self, key: bytes, node: int | None, *, is_stale: bool) -> Answer:
        """Read on this node, regardless of which node leads."""
        if is_stale:
            self._require_own(node)
            await trio.lowlevel.checkpoint()
            answer = kv_client.stale_read(self._runner, key)
        else:
            answer = await self.call(
                node, KvRoutes.path_of(key), lambda: kv_client.read(self._runner, key, self._timeout_s)
            )
        return answer._replace(node=self._directory.number)

    async def call(self, node: int | None, path: str, run: Callable[[], Awaitable[Result]]) -> Result:
        """Call `run` and convert its exceptions to errors for the HTTP client."""
        self._require_own(node)
        try:
            return await run()
        except NotTaken as error:
            leader = self._directory.peers.get(error.leader)
            if error.reason == "not-leader" and leader is not None and leader.url:
                headers = {"Location": leader.url + path}
                raise HttpProblem(307, f"node {error.leader} leads", headers=headers, leader=error.leader) from None
            raise kv_client.problem_of(error) from None
        except MembershipError as error:
            raise problem_of_members(error) from None
        except OutcomeUnknown as error:
            raise kv_client.problem_of(error) from None
        except NodeStopped as error:
            raise HttpProblem(503, str(error), headers={"Retry-After": "1"}) from None

    def _require_own(self, node: int | None) -> None:
        if node is not None and node != self._directory.number:
            raise HttpProblem(422, f"this is node {self._directory.number}: ask node {node} itself")


class MemberRequest(BaseModel):
    """A node that runs with `--join`, and where its peers reach it."""

    model_config = ConfigDict(extra="forbid")

    id: int = Field(ge=1, lt=1 << 31)
    address: str

    @field_validator("id", mode="before")
    @classmethod
    def _is_no_boolean(cls, given: object) -> object:
        if isinstance(given, bool):
            raise ValueError("write the node's number")
        return given


def add_routes(
    router: Router,
    runner: NodeRunner,
    machine: Store,
    feed: Feed,
    members: Members,
    directory: Directory,
    options: NodeOptions,
) -> None:
    """Add the store, `/backup` and `/members` to a router."""
    store = ProcessStore(runner, machine, directory, options.timeout_s)
    StoreRoutes(store, machine, feed).add_to(router)

    def admit(request: Request) -> None:
        """Where there is a secret, only those who know it change the members or take a backup."""
        if options.secret and not knows_secret(request.scope, options.secret):
            raise HttpProblem(401, "this needs the group's secret: set --secret-file", type="secret")

    @HttpOperation("GET", "/members", "The members")
    async def get_members(request: Request) -> Response:
        return json_response({"group": directory.group, "identity": directory.identity, "members": members.describe()})

    @HttpOperation("POST", "/members", "Add a member", request=MemberRequest)
    async def add_member(request: Request) -> Response:
        admit(request)
        body = await request.json(MemberRequest)
        try:
            address = parse_address(body.address)
        except ValueError as error:
            raise HttpProblem(422, str(error)) from None
        await store.call(None, "/members", lambda: members.add(body.id, address))
        return json_response({"members": members.describe()}, 202)

    @HttpOperation("DELETE", "/members/{id}", "Remove a member")
    async def remove_member(request: Request) -> Response:
        admit(request)
        text = request.params["id"]
        if not text.isascii() or not text.isdigit() or len(text) > 9:
            raise HttpProblem(422, f"{text[:40]!r} is not a node number")
        await store.call(None, f"/members/{text}", lambda: members.remove(int(text)))
        return json_response({"members": members.describe()})

    @HttpOperation("GET", "/backup", "A backup of the store")
    async def backup(request: Request) -> None:
        admit(request)
        await store.call(None, "/backup", lambda: runner.read(b"", options.timeout_s))
        await send_backup(request, freeze(runner.node, runner.machine))

    router.include(get_members, add_member, remove_member, backup)


def problem_of_members(error: MembershipError) -> HttpProblem:
    """The answer for a change of members that was refused."""
    return HttpProblem(404 if error.type == "no-member" else 409, str(error), type=error.type)
