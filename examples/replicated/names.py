"""A FastAPI app in which each name can be claimed once, on whichever of three nodes.

NODE=1 uvicorn names:app --port 8001        # and 2 and 3 in terminals of their own
curl -X PUT 'localhost:8001/names/ada?owner=17'
curl localhost:8002/names/ada
"""

import asyncio
import json
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import FastAPI, HTTPException, Request
from fastapi.responses import JSONResponse

from quartet_raft import NotTaken, OutcomeUnknown, Replica, open_replica

NODE = int(os.environ["NODE"])
PEERS = dict(enumerate(os.environ.get("PEERS", "127.0.0.1:7201,127.0.0.1:7202,127.0.0.1:7203").split(","), start=1))
# On several machines, the nodes need a secret.
OPTIONS = {"secret": os.environ["SECRET"]} if "SECRET" in os.environ else {}


class Names:
    """The first claim of a name wins. Commands and queries return its owner."""

    def __init__(self) -> None:
        self.owners: dict[str, int] = {}

    def apply(self, command: bytes) -> bytes:
        name, owner = json.loads(command)
        return json.dumps(self.owners.setdefault(name, owner)).encode()

    def read(self, query: bytes) -> bytes:
        return json.dumps(self.owners.get(query.decode())).encode()

    def snapshot(self) -> bytes:
        return json.dumps(self.owners).encode()

    def restore(self, data: bytes) -> None:
        self.owners = json.loads(data or b"{}")


async def announce(replica: Replica) -> None:
    """Start and stop here the work that only one node should do."""
    async for leads in replica.leadership():
        print(f"node {NODE}", "leads" if leads else "no longer leads", flush=True)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[dict[str, Replica]]:
    async with (
        asyncio.TaskGroup() as tasks,
        open_replica(NODE, PEERS, f"data/names-{NODE}", Names(), **OPTIONS) as replica,
    ):
        tasks.create_task(announce(replica))
        yield {"replica": replica}


app = FastAPI(lifespan=lifespan)


@app.put("/names/{name}")
async def claim(request: Request, name: str, owner: int) -> dict[str, int]:
    if json.loads(await request.state.replica.propose(json.dumps([name, owner]).encode())) != owner:
        raise HTTPException(409, "This name is taken.")
    return {"owner": owner}


@app.get("/names/{name}")
async def look_up(request: Request, name: str) -> dict[str, int | None]:
    return {"owner": json.loads(await request.state.replica.read(name.encode()))}


@app.exception_handler(NotTaken)
@app.exception_handler(OutcomeUnknown)
async def unavailable(request: Request, error: Exception) -> JSONResponse:
    """A claim gives the same result when it is repeated, so the client can try any node again."""
    return JSONResponse({"detail": str(error)}, 503)
