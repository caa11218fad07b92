"""A simulated OpenID Connect issuer, and a plugin that tells whom it sees.

The issuer writes its tokens by RFC 7515, without the library that checks them.
"""

import json
import threading
import time
from base64 import urlsafe_b64encode
from contextlib import asynccontextmanager, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import trio
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from trio_websocket import wrap_client_stream

PROXY_SECRET = "only-the-proxy-knows-this"
ADMIN_TOKEN = "only-administrators-know-this"
WITNESS = """
from starlette.applications import Starlette
from starlette.responses import JSONResponse
from starlette.routing import Route

from host.api import *

@hookimpl
def quartet_info():
    return PluginInfo(summary="Tells whom it sees.", requires_api="1.6")

def seen(scope):
    person = person_of(scope)
    return {"id": person and person.id, "stranger": is_stranger(scope), "headers": str(scope["headers"])}

async def show(request):
    return json_response(seen(request.scope))

@Operation("POST", "/who/change", "For administrators", admin=True)
async def change(request):
    return json_response({})

@hookimpl
def quartet_routes():
    router = Router(change)
    for path in ("/who", "/who/open", "/keyed"):
        router.add("GET", path, show)
        router.add("POST", path, show)

    @router.websocket("/who/socket")
    async def greet(request):
        async with WebSocket(request.scope, request.receive, request.send) as socket:
            await socket.send(request.person.name)
            await socket.receive()

    yield Mount("/who", router, operations_of(change))
    yield Mount("/keyed", router, own_sign_in=True, cross_origin=True)
    yield mount_app("/app", Starlette(routes=[Route("/{rest:path}", lambda asked: JSONResponse(seen(asked.scope)))]))
"""


def plugin_file(folder, name="witness", source=WITNESS):
    (folder / f"{name}.py").write_text(source)
    return {name: {"file": str(folder / f"{name}.py")}}


def secret_set(folder, key, value):
    (folder / key).write_text(value)
    return f'{key}={{file="{folder / key}"}}'


def proxy_sets(folder):
    """The settings of a private site that believes `signed_in`."""
    return (
        secret_set(folder, "sign_in.proxy_secret", PROXY_SECRET),
        secret_set(folder, "admin.token", ADMIN_TOKEN),
        *(f"sign_in.{part}_header=Remote-{part}" for part in ("id", "name", "groups")),
        'sign_in.admin_groups=["admins"]',
        'sign_in.private_paths=["/"]',
    )


def signed_in(name, *groups):
    """The headers that a proxy adds for this person."""
    person = {"remote-id": name.lower(), "remote-name": name, "remote-groups": ",".join(groups)}
    return {"x-proxy-secret": PROXY_SECRET, **person}


@asynccontextmanager
async def open_socket(host, path, headers=()):
    """The library's own opener can leave its socket open when the host closes first."""
    url = host.http.base_url
    async with await trio.open_tcp_stream(url.host, url.port) as stream, trio.open_nursery() as nursery:
        yield await wrap_client_stream(
            nursery, stream, url.netloc.decode(), path, extra_headers=[*dict(headers).items()]
        )
        nursery.cancel_scope.cancel()


def encoded(value):
    return urlsafe_b64encode(value if isinstance(value, bytes) else json.dumps(value).encode()).rstrip(b"=").decode()


class SimulatedIssuer:
    def __init__(self):
        self.url = ""
        self.is_up = True
        self.rotate("first")

    @property
    def sets(self):
        return f"sign_in.issuer={self.url}", "sign_in.audience=quartet"

    def rotate(self, key_id):
        self.key_id, self.key = key_id, rsa.generate_private_key(65537, 2048)

    def token(self, header=None, sign=None, **claims):
        usual = {"iss": self.url, "aud": "quartet", "sub": "ada", "exp": time.time() + 3600}
        body = {name: value for name, value in (usual | claims).items() if value is not None}
        text = f"{encoded({'alg': 'RS256', 'kid': self.key_id, **(header or {})})}.{encoded(body)}".encode()
        return f"{text.decode()}.{encoded(sign(text) if sign else self.key.sign(text, padding.PKCS1v15(), SHA256()))}"

    def document(self, path):
        if path == "/.well-known/openid-configuration":
            return {"issuer": self.url, "jwks_uri": f"{self.url}/keys"}
        modulus = encoded(self.key.public_key().public_numbers().n.to_bytes(256))
        shared = {"kty": "oct", "kid": "shared", "k": encoded(b"k" * 32)}
        return {"keys": [{"kty": "RSA", "kid": self.key_id, "n": modulus, "e": "AQAB"}, shared]}


@contextmanager
def simulated_issuer(tls=None):
    """With the server's context `tls`, its name is id.example."""
    issuer = SimulatedIssuer()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200 if issuer.is_up else 502)
            body = json.dumps(issuer.document(self.path)).encode()
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        issuer.url = f"http://127.0.0.1:{server.server_port}"
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            issuer.url = f"https://id.example:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield issuer
        finally:
            server.shutdown()
