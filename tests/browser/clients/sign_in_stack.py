"""Real Keycloak and oauth2-proxy on loopback.

Running this module installs them, Dex and Gitea. That needs Maven, Java 25, Go and a C compiler.
"""

import asyncio
import json
import os
import secrets
import shutil
import signal
import subprocess
import tempfile
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx

from host.config.toml_text import toml_value
from tests.host.sign_in import recipe
from tests.ports import free_port

ROOT = Path(__file__).parents[3]
FOLDER = ROOT / ".cache" / "clients" / "sign-in"
KEYCLOAK_VERSION = "26.7.3"
KEYCLOAK = FOLDER / f"keycloak-{KEYCLOAK_VERSION}"
PROXY = FOLDER / "oauth2-proxy" / "bin" / "oauth2-proxy"
GITEA = FOLDER / "gitea" / "bin" / "gitea"
DEX = FOLDER / "dex"
DEX_MODULE = "github.com/dexidp/dex v0.0.0-20260303133905-11d2eeb52b42"
"""Dex 2.45.1. Its module's path has no `/v2`, so Go knows that release only by its commit."""
CLIENT_SECRET = "only-for-tests"
ADMIN = "keycloak-admin"
"""The name and the password of Keycloak's own administrator."""
START_S = 600
PEOPLE = {"ada": ["research", "research-leads", "desk"], "bob": ["sales", "ushers"], "root": ["admins"]}
"""Each one's password is the name."""


def _staff_realm():
    """The client `quartet` has the two mappers of the manual. `other` has Keycloak's defaults."""
    settings = {
        "audience": {"included.client.audience": "quartet"},
        "group-membership": {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"},
    }
    mappers = [
        {"name": kind, "protocol": "openid-connect", "protocolMapper": f"oidc-{kind}-mapper"}
        | {"config": config | {"access.token.claim": "true"}}
        for kind, config in settings.items()
    ]
    client = {"secret": CLIENT_SECRET, "directAccessGrantsEnabled": True, "redirectUris": ["*"]}
    clients = [client | {"clientId": "quartet", "protocolMappers": mappers}, client | {"clientId": "other"}]
    return realm("staff", clients, PEOPLE)


def realm(realm_name, clients, people):
    """A realm as Keycloak imports it. `people` has each one's groups."""
    group_names = {group for groups in people.values() for group in groups}
    return {
        "realm": realm_name,
        "enabled": True,
        "clients": clients,
        "groups": [{"name": group} for group in sorted(group_names)],
        "users": [
            {"username": name, "firstName": name.title(), "lastName": "Müller", "groups": groups, "enabled": True}
            | {"email": f"{name}@example.org", "emailVerified": True}
            | {"credentials": [{"type": "password", "value": name}]}
            for name, groups in people.items()
        ],
    }


@contextmanager
def serving(command, ready_url, log, **env):
    with log.open("w") as output:
        process = subprocess.Popen(command, env=os.environ | env, stdout=output, stderr=output, start_new_session=True)
    try:
        deadline = time.monotonic() + START_S
        while True:
            assert process.poll() is None, log.read_text()
            assert time.monotonic() < deadline, log.read_text()
            with suppress(httpx.HTTPError):
                httpx.get(ready_url, trust_env=False).raise_for_status()
                break
            time.sleep(0.5)
        yield
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@contextmanager
def keycloak(folder):
    """Yields the issuer's address."""
    (KEYCLOAK / "data/import").mkdir(parents=True, exist_ok=True)
    (KEYCLOAK / "data/import/staff-realm.json").write_text(json.dumps(_staff_realm()))
    port = free_port()
    issuer = f"http://127.0.0.1:{port}/realms/staff"
    options = ("--import-realm", "--db=dev-mem", "--http-host=127.0.0.1", f"--http-port={port}")
    java = {"JAVA_OPTS_KC_HEAP": "-Xmx512m", "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1"}
    admin = {"KC_BOOTSTRAP_ADMIN_USERNAME": ADMIN, "KC_BOOTSTRAP_ADMIN_PASSWORD": ADMIN}
    with serving([KEYCLOAK / "bin/kc.sh", "start-dev", *options], issuer, folder / "keycloak.log", **java, **admin):
        yield issuer


def administer(issuer, method, path, body=None):
    """Call Keycloak's admin API. `path` lies below the issuer's realm, and None is the list of realms."""
    server, _, realm = issuer.partition("/realms/")
    form = {"grant_type": "password", "client_id": "admin-cli", "username": ADMIN, "password": ADMIN}
    granted = httpx.post(f"{server}/realms/master/protocol/openid-connect/token", data=form, timeout=60)
    headers = {"authorization": f"Bearer {granted.raise_for_status().json()['access_token']}"}
    below = "" if path is None else f"/{realm}{path}"
    answer = httpx.request(method, f"{server}/admin/realms{below}", json=body, headers=headers, timeout=60)
    return answer.raise_for_status()


def create_realm(issuer, client_id, callback_url, people):
    """With the client that the manual describes for the host's own sign-in."""
    groups = {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"}
    mapper = {"name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper"}
    client = {
        "clientId": client_id,
        "secret": CLIENT_SECRET,
        "redirectUris": [callback_url],
        "protocolMappers": [mapper | {"config": groups}],
    }
    administer(issuer, "POST", None, realm(issuer.rpartition("/")[2], [client], people))


def id_of(issuer, name):
    return administer(issuer, "GET", f"/users?exact=true&username={name}").json()[0]["id"]


def sessions_of(issuer, name):
    """The ids of the person's sessions at Keycloak."""
    sessions = administer(issuer, "GET", f"/users/{id_of(issuer, name)}/sessions").json()
    return {session["id"] for session in sessions}


def fill_in(page, name):
    """Sign in on Keycloak's form."""
    page.fill("#username", name)
    page.fill("#password", name)
    with page.expect_navigation():
        page.click("#kc-login")


def access_token(issuer, name, client="quartet"):
    form = {"grant_type": "password", "username": name, "password": name}
    answer = httpx.post(f"{issuer}/protocol/openid-connect/token", data=form, auth=(client, CLIENT_SECRET), timeout=60)
    return answer.raise_for_status().json()["access_token"]


@contextmanager
def oauth2_proxy(folder, issuer, host_url, *options, prefix="", has_shop=False):
    """Runs it with the manual's lines, and yields its address."""
    settings = recipe.proxy_settings(prefix=prefix, has_shop=has_shop)
    lines = "".join(f"{key} = {toml_value(value)}\n" for key, value in settings.items())
    lines = lines.replace("http://127.0.0.1:8000", host_url)
    lines = lines.replace(recipe.host_settings()["issuer"], issuer)
    (folder / "proxy.cfg").write_text(lines)
    address = f"127.0.0.1:{free_port()}"
    callback = f"http://{address}{prefix}/oauth2/callback"
    usual = f"""--config={folder}/proxy.cfg --http-address={address} --redirect-url={callback}
        --provider=oidc --oidc-issuer-url={issuer} --client-id=quartet --client-secret={CLIENT_SECRET} --email-domain=*
        --cookie-secret={secrets.token_hex(16)} --cookie-secure=false --skip-provider-button"""
    with serving([PROXY, *usual.split(), *options], f"http://{address}/ping", folder / "proxy.log"):
        yield f"http://{address}"


async def _install(package, program, cache):
    import rattler

    from host.services.embedded.download import solve

    records = await solve(rattler.Gateway(cache_dir=cache / "index"), [package])
    await rattler.install(records, program.parents[1], cache_dir=cache / "packages", show_progress=False)


def main():
    FOLDER.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=FOLDER) as download:
        if not PROXY.exists():
            asyncio.run(_install("oauth2-proxy ==7.15.1", PROXY, Path(download)))
        if not GITEA.exists():
            asyncio.run(_install("gitea ==1.25.5", GITEA, Path(download)))
        if not DEX.exists():
            Path(download, "go.mod").write_text(f"module provider\nrequire {DEX_MODULE}\n")
            build = ["go", "build", "-mod=mod", "-o", DEX, "github.com/dexidp/dex/cmd/dex"]
            subprocess.run(build, cwd=download, check=True)
        if not KEYCLOAK.exists():
            artifact = f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{KEYCLOAK_VERSION}:tar.gz"
            subprocess.run(["mvn", "-q", "dependency:copy", artifact, f"-DoutputDirectory={download}"], check=True)
            subprocess.run(["tar", "xzf", *Path(download).glob("*.tar.gz")], cwd=download, check=True)
            shutil.move(Path(download) / KEYCLOAK.name, KEYCLOAK)


if __name__ == "__main__":
    main()
