"""One FastAPI app with the features of its tutorial. `/effects/NAME` waits for a side effect and returns it."""

import hashlib
from collections import defaultdict
from contextlib import asynccontextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Annotated

import anyio
from fastapi import (
    BackgroundTasks,
    Cookie,
    Depends,
    FastAPI,
    Form,
    Request,
    Response,
    UploadFile,
    WebSocket,
    WebSocketDisconnect,
)
from fastapi.middleware.cors import CORSMiddleware
from fastapi.middleware.gzip import GZipMiddleware
from fastapi.middleware.httpsredirect import HTTPSRedirectMiddleware
from fastapi.middleware.trustedhost import TrustedHostMiddleware
from fastapi.responses import JSONResponse, RedirectResponse, StreamingResponse
from fastapi.security import OAuth2PasswordBearer
from fastapi.staticfiles import StaticFiles
from pydantic import BaseModel
from starlette.middleware.sessions import SessionMiddleware

FRIEND = "https://friend.example"
PATIENCE_S = 30
VISITOR = ContextVar("visitor", default="nobody")


class Member(BaseModel):
    name: str
    age: int


class Effects:
    def __init__(self):
        self._values, self._events = {}, defaultdict(anyio.Event)

    def note(self, name, value="done"):
        self._values[name] = value
        self._events[name].set()

    async def wait(self, name):
        with anyio.move_on_after(PATIENCE_S):
            await self._events[name].wait()
        return self._values.get(name, "never")

    async def work(self, name):
        """Goes on until the test lets it end."""
        self.note(f"{name}-began")
        self.note(name, await self.wait(f"{name}-may-end"))


def build_app(folder: Path, *, has_own_middleware: bool) -> FastAPI:
    """`@app.middleware` runs the handlers in other tasks, which hides some faults and shows others."""

    @asynccontextmanager
    async def lifespan(app):
        yield {"motto": "open to all"}
        (folder / "closed").touch()

    app, effects = FastAPI(lifespan=lifespan), Effects()
    app.add_middleware(GZipMiddleware)
    app.add_middleware(SessionMiddleware, secret_key="for tests")
    app.add_middleware(TrustedHostMiddleware, allowed_hosts=["localhost", "127.0.0.1"])
    app.add_middleware(CORSMiddleware, allow_origins=[FRIEND], allow_credentials=True, allow_methods=["*"])
    if has_own_middleware:

        @app.middleware("http")
        async def stamp(request, call_next):
            response = await call_next(request)
            response.headers["x-stamp"] = request.url.path
            return response

    app.mount("/static", StaticFiles(directory=folder), name="static")
    app.mount("/secure", HTTPSRedirectMiddleware(JSONResponse("secure")))
    add_answers(app)
    add_effects(app, effects)
    add_streams(app, effects)
    return app


def add_answers(app):
    @app.get("/about/{rest:path}")
    def about(request: Request, rest: str, page: int = 1):
        links = [request.url, request.base_url, request.url_for("static", path="site.css")]
        return [rest, page, request.state.motto, request.client.host, *map(str, links)]

    @app.post("/members/", status_code=201)
    def join(member: Member):
        return member

    @app.delete("/members/", status_code=204)
    async def leave(token: Annotated[str, Depends(OAuth2PasswordBearer("token"))]):
        pass

    @app.get("/cards/{name}")
    async def card(name: str, response: Response):
        response.headers["etag"] = '"1"'
        return name

    @app.get("/visitor")
    async def visitor(member: Annotated[str, Cookie()] = ""):
        if member:
            VISITOR.set(member)
        return VISITOR.get()

    @app.get("/visits")
    async def visits(request: Request):
        request.session["visits"] = request.session.get("visits", 0) + 1
        return request.session

    @app.post("/upload")
    async def upload(file: UploadFile, title: Annotated[str, Form()]):
        return [title, file.filename, hashlib.sha256(await file.read()).hexdigest()]

    @app.get("/moved")
    async def moved(request: Request):
        return RedirectResponse(request.url_for("visitor"))

    @app.get("/crash")
    async def crash():
        raise RuntimeError("no ink")


def add_effects(app, effects):
    @app.get("/effects/{name}")
    async def effect(name: str):
        return await effects.wait(name)

    @app.put("/effects/{name}")
    async def allow(name: str):
        effects.note(name)

    @app.get("/later/{name}")
    async def later(name: str, tasks: BackgroundTasks):
        tasks.add_task(effects.work, name)

    @app.get("/threaded/{name}")
    def threaded(name: str, tasks: BackgroundTasks):
        tasks.add_task(anyio.from_thread.run, effects.work, name)

    async def session(name: str):
        yield
        await effects.work(name)

    @app.get("/dependency/{name}", dependencies=[Depends(session)])
    async def dependency():
        pass

    @app.get("/slow/{name}")
    async def slow(name: str):
        await effects.work(name)


def add_streams(app, effects):
    @app.get("/lines")
    def lines():
        return StreamingResponse((f"{number}\n" for number in range(5)), media_type="application/x-ndjson")

    @app.get("/endless/{name}")
    async def endless(name: str, tasks: BackgroundTasks):
        async def events():
            yield "data: first\n\n"
            await anyio.sleep_forever()

        tasks.add_task(effects.work, name)
        return StreamingResponse(events(), media_type="text/event-stream")

    @app.websocket("/chat")
    async def chat(socket: WebSocket):
        await socket.accept("chat")
        try:
            while True:
                await socket.send_json([await socket.receive_text(), socket.url.path, socket.state.motto])
        except WebSocketDisconnect as end:
            effects.note("chat", end.code)

    @app.websocket("/full")
    async def full(socket: WebSocket):
        await socket.accept()
        await socket.close(4001, "full")
