"""A certified OpenID Connect provider behind a relay that can change its answers, and a browser made of httpx."""

import json
import re
import shutil
import subprocess
import threading
from base64 import urlsafe_b64decode
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from html import unescape
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl

import httpx
import jwt
import psycopg
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.hashes import SHA256

from host.testing import running_host
from tests.host.sign_in.kit import ADMIN_TOKEN, encoded, plugin_file, secret_set
from tests.needs import missing
from tests.ports import free_port

ROOT = Path(__file__).parents[4]
CLIENT_SECRET = "with spaces, a colon: + and %"
ACCOUNTS = {
    "ada": {"name": "Ada Müller", "email": "Ada@Example.org", "email_verified": True, "groups": ["research"]},
    "bob": {"name": "Bob", "email": "bob@other.example", "email_verified": True, "groups": ["sales"]},
    "eve": {"name": "Eve", "email": "eve@example.org", "email_verified": False},
    "root": {"name": "Root", "groups": ["admins"]},
}
DISCOVERY = "/.well-known/openid-configuration"


@dataclass
class Answer:
    status: int
    document: object
    form: dict
    """What the request has sent."""
    authorization: str


class CertifiedProvider:
    """`changes` has a function for a path, which gets each JSON `Answer` there and may change it."""

    def __init__(self, folder):
        self.url = ""
        self.port = free_port()
        self.host_ports = [free_port(), free_port()]
        self.key = rsa.generate_private_key(65537, 2048)
        self.accounts_file = folder / "accounts.json"
        self.reset()

    def reset(self):
        self.changes = {}
        self.is_up = True
        self.asked = []
        self.grants = []
        self.keeps_one_grant = False
        self.accounts_file.write_text(json.dumps(ACCOUNTS))

    def note_grant(self, form, tokens):
        """Keep the newest refresh token of each sign-in in `grants`. With `keeps_one_grant`, behave as Dex does."""
        if "refresh_token" not in tokens:
            return
        if "refresh_token" in form:
            self.grants = [tokens["refresh_token"] if each == form["refresh_token"] else each for each in self.grants]
            return
        if self.keeps_one_grant and self.grants:
            self.revoke(self.grants[-1])
        self.grants.append(tokens["refresh_token"])

    def revoke(self, refresh_token):
        self._ask_as_client("revocation", refresh_token)

    def live_grants(self):
        """The numbers of the sign-ins, from 0, whose refresh tokens work."""
        answers = [self._ask_as_client("introspection", token).json() for token in self.grants]
        return [number for number, answer in enumerate(answers) if answer["active"]]

    def _ask_as_client(self, step, token):
        form = {"token": token, "client_id": "quartet", "client_secret": CLIENT_SECRET}
        return httpx.post(f"http://127.0.0.1:{self.port}/token/{step}", data=form, trust_env=False).raise_for_status()

    def edit_account(self, name, claims):
        """None disables the account."""
        accounts = json.loads(self.accounts_file.read_text())
        accounts[name] = None if claims is None else accounts[name] | claims
        edited = self.accounts_file.with_suffix(".new")
        edited.write_text(json.dumps(accounts))
        edited.replace(self.accounts_file)

    def forge(self, header=None, sign=None, **claims):
        """From now on, ID tokens get these members, and lose those that are None."""

        def change(answer):
            if "id_token" not in answer.document:
                return
            old_header, old_claims = (_decoded(part) for part in answer.document["id_token"].split(".")[:2])
            parts = [_without_none(old_header | (header or {})), _without_none(old_claims | claims)]
            text = ".".join(map(encoded, parts)).encode()
            signature = sign(text) if sign else self.key.sign(text, padding.PKCS1v15(), SHA256())
            answer.document["id_token"] = f"{text.decode()}.{encoded(signature)}"

        self.changes["/token"] = change

    def amend(self, path, status=None, **members):
        """From now on, answers at this path get these members, and lose those that are None."""

        def change(answer):
            answer.status = status or answer.status
            answer.document = _without_none(answer.document | members)

        self.changes[path] = change

    def sets(self, folder, host=0):
        """The manual's four keys, and what a test needs beside them."""
        return (
            f"sign_in.issuer={self.url}",
            "sign_in.client_id=quartet",
            secret_set(folder, "sign_in.client_secret", CLIENT_SECRET),
            'sign_in.private_paths=["/"]',
            secret_set(folder, "admin.token", ADMIN_TOKEN),
            f"server.port={self.host_ports[host]}",
        )


def _decoded(part):
    return json.loads(urlsafe_b64decode(part + "=="))


def _without_none(members):
    return {name: value for name, value in members.items() if value is not None}


def _relay_to(provider):
    class Relay(BaseHTTPRequestHandler):
        def do_GET(self):
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            path = self.path.partition("?")[0]
            form = dict(parse_qsl(body.decode()))
            provider.asked.append(path)
            if not provider.is_up:
                return
            connection = HTTPConnection("127.0.0.1", provider.port)
            connection.request(self.command, self.path, body, dict(self.headers))
            real = connection.getresponse()
            body = real.read()
            connection.close()
            status = real.status
            if path == "/token":
                provider.note_grant(form, json.loads(body))
            if change := provider.changes.get(path):
                answer = Answer(status, json.loads(body or "{}"), form, self.headers.get("authorization", ""))
                change(answer)
                status = answer.status
                body = json.dumps(answer.document).encode()
            with suppress(OSError):
                self.send_response(status)
                for name, value in real.getheaders():
                    if name.lower() not in ("content-length", "transfer-encoding", "connection", "keep-alive"):
                        self.send_header(name, value)
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        def do_POST(self):
            self.do_GET()

        def log_message(self, *_):
            pass

    return Relay


@contextmanager
def certified_provider(folder, *, has_sign_out=True, client=None, **settings):
    if not (shutil.which("node") and (ROOT / "node_modules/oidc-provider").exists()):
        missing("the certified provider needs Node and its packages: apt-get install npm, then make setup")
    provider = CertifiedProvider(folder)
    sites = [f"http://127.0.0.1:{port}{prefix}" for port in provider.host_ports for prefix in ("", "/team")]
    callbacks = [f"{site}/-/sign-in/callback" for site in [*sites, "https://quartet.example"]]
    key = jwt.algorithms.RSAAlgorithm.to_jwk(provider.key, as_dict=True)
    usual_client = {
        "client_id": "quartet",
        "client_secret": CLIENT_SECRET,
        "grant_types": ["authorization_code", "refresh_token"],
        "redirect_uris": callbacks,
        "post_logout_redirect_uris": callbacks,
    }
    with ThreadingHTTPServer(("127.0.0.1", 0), _relay_to(provider)) as relay:
        provider.url = f"http://localhost:{relay.server_port}"
        given = {
            "issuer": provider.url,
            "port": provider.port,
            "client": usual_client | (client or {}),
            "key": _without_none(key | {"kid": "first", "key_ops": None}),
            "accounts": str(provider.accounts_file),
            "hasSignOut": has_sign_out,
            "settings": settings,
        }
        (folder / "provider.json").write_text(json.dumps(given))
        threading.Thread(target=relay.serve_forever, args=(0.01,), daemon=True).start()
        command = ["node", Path(__file__).with_name("provider.mjs"), folder / "provider.json"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            try:
                assert "listening\n" in process.stdout
                threading.Thread(target=process.stdout.read, daemon=True).start()
                yield provider
            finally:
                process.kill()
                process.wait()
                relay.shutdown()


@asynccontextmanager
async def signing_host(provider, postgres_url, folder, *sets, host=0, plugins=None):
    """A private site with the witness plugin."""
    plugins = plugins or plugin_file(folder)
    sets = (*provider.sets(folder, host), *sets)
    async with running_host(plugins, postgres_url=postgres_url, data_dir=folder, sets=sets) as running:
        yield running


class Browser(httpx.AsyncClient):
    """Keeps cookies and follows redirects, but runs no script. The provider's host name is another one."""

    def __init__(self, site, **options):
        super().__init__(base_url=site, follow_redirects=True, trust_env=False, timeout=30, **options)

    async def callback_for(self, name, next_path="/who"):
        """Log in at the provider, and return the address to which it sends the browser."""
        answer = await self.get("/-/sign-in", params={"next": next_path}, follow_redirects=False)
        return await self.callback_from(answer, name)

    async def callback_from(self, answer, name):
        while "/-/sign-in/callback" not in httpx.URL(answer.headers.get("location", "")).path:
            if answer.next_request is not None:
                answer = await self.send(answer.next_request, follow_redirects=False)
            elif 'name="username"' in answer.text:
                answer = await self.post(answer.url, data={"username": name}, follow_redirects=False)
            else:
                answer = await self._submit(answer, follow_redirects=False)
        return httpx.URL(answer.headers["location"])

    async def sign_in(self, name, next_path="/who"):
        return await self.get(await self.callback_for(name, next_path))

    async def sign_out(self):
        """Press Sign out, and confirm at the provider."""
        page = await self.post("/-/sign-out")
        link = re.search(r'id="go-on" href="([^"]+)"', page.text)
        return page if link is None else await self._submit(await self.get(unescape(link[1])))

    async def person(self):
        return (await self.get("/-/person")).json()["person"]

    @property
    def session_cookie(self):
        return {"cookie": f"quartet_sign_in_session={self.cookies['quartet_sign_in_session']}"}

    async def _submit(self, page, **options):
        action = re.search(r'<form[^>]* action="([^"]+)"', page.text)
        assert action, page.text
        fields = dict(re.findall(r'name="(\w+)" value="([^"]*)"', page.text))
        return await self.post(action[1], data=fields, **options)


def sql(postgres_url, statement):
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        cursor = connection.execute(statement)
        return cursor.fetchall() if cursor.description else []


def age_sessions(postgres_url, seconds):
    """As if this time had passed."""
    moved = (f"{column} = {column} - interval '{seconds} s'" for column in ("checked_at", "ends_at", "next_try_at"))
    sql(postgres_url, f"UPDATE quartet_sign_in.sessions SET {', '.join(moved)}")
