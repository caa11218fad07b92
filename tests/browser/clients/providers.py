"""Real Dex, Gitea and Keycloak with their default settings, behind one interface. Ada is in two groups at each."""

import json
import subprocess
from contextlib import ExitStack, contextmanager

import httpx

from tests.browser.clients import sign_in_stack as stack
from tests.ports import free_port

PASSWORD = "ada's password"
PASSWORD_HASH = "$2a$10$YAvrUimwCd8auOeuWJlj9uqhMpcNh9m1CdV4X9LDDEcTNpFH1h7wa"


class Keycloak:
    """A realm of its own, with the client that the manual describes."""

    has_sign_out = True
    asks_again = True
    client_id = "quartet"
    client_secret = stack.CLIENT_SECRET

    def __init__(self, keycloak_url, callback_url):
        self.issuer = f"{keycloak_url}/realms/devices"
        stack.create_realm(self.issuer, self.client_id, callback_url, {"ada": ["research", "staff"]})

    def log_in(self, page):
        stack.fill_in(page, "ada")

    def remove_from(self, group):
        (found,) = stack.administer(self.issuer, "GET", f"/groups?exact=true&search={group}").json()
        stack.administer(self.issuer, "DELETE", f"/users/{stack.id_of(self.issuer, 'ada')}/groups/{found['id']}")


class Dex:
    """Dex's own accounts. It reads them only at its start, and keeps its grants in SQLite."""

    has_sign_out = False
    asks_again = True
    client_id = "quartet"
    client_secret = "with spaces, a colon: + and %"

    def __init__(self, folder, callback_url):
        self._folder = folder
        self._address = f"127.0.0.1:{free_port()}"
        self._callback_url = callback_url
        self._groups = ["research", "staff"]
        self._running = ExitStack()
        self.issuer = f"http://{self._address}/dex"

    def start(self):
        ada = {"email": "ada@example.org", "hash": PASSWORD_HASH, "username": "Ada", "userID": "1"}
        client = {"id": self.client_id, "name": "Quartet", "secret": self.client_secret}
        settings = {
            "issuer": self.issuer,
            "storage": {"type": "sqlite3", "config": {"file": str(self._folder / "dex.db")}},
            "web": {"http": self._address},
            "staticClients": [client | {"redirectURIs": [self._callback_url]}],
            "enablePasswordDB": True,
            "staticPasswords": [ada | {"groups": self._groups}],
        }
        (self._folder / "dex.json").write_text(json.dumps(settings))
        command = [stack.DEX, "serve", self._folder / "dex.json"]
        self._running.enter_context(stack.serving(command, f"{self.issuer}/keys", self._folder / "dex.log"))

    def stop(self):
        self._running.close()

    def log_in(self, page):
        page.fill("#login", "ada@example.org")
        page.fill("#password", PASSWORD)
        page.click("#submit-login")
        page.get_by_role("button", name="Grant Access").click()

    def remove_from(self, group):
        self.stop()
        self._groups.remove(group)
        self.start()


@contextmanager
def dex(folder, callback_url):
    provider = Dex(folder, callback_url)
    provider.start()
    try:
        yield provider
    finally:
        provider.stop()


class Gitea:
    """Gitea's groups are its organisations."""

    has_sign_out = False
    asks_again = False

    def __init__(self, issuer, callback_url):
        self.issuer = issuer
        self._has_consent = False
        application = {"name": "Quartet", "confidential_client": True, "redirect_uris": [callback_url]}
        client = self._administer("POST", "/user/applications/oauth2", application).json()
        self.client_id = client["client_id"]
        self.client_secret = client["client_secret"]
        for group in ("research", "staff"):
            self._administer("POST", "/orgs", {"username": group})
            (owners,) = self._administer("GET", f"/orgs/{group}/teams").json()
            self._administer("PUT", f"/teams/{owners['id']}/members/ada")

    def log_in(self, page):
        page.fill("#user_name", "ada")
        page.fill("#password", PASSWORD)
        page.press("#password", "Enter")
        if not self._has_consent:
            page.click("#authorize-app")
            self._has_consent = True

    def remove_from(self, group):
        self._administer("DELETE", f"/orgs/{group}/members/ada")

    def _administer(self, method, path, body=None):
        url = f"{self.issuer}/api/v1{path}"
        return httpx.request(method, url, json=body, auth=("root", PASSWORD), timeout=60).raise_for_status()


@contextmanager
def gitea(folder, callback_url):
    port = free_port()
    issuer = f"http://localhost:{port}"
    (folder / "app.ini").write_text(f"""
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
WORK_PATH = {folder}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = {issuer}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
""")
    program = [stack.GITEA, "--config", folder / "app.ini"]
    subprocess.run([*program, "migrate"], check=True, capture_output=True)
    for name in ("root", "ada"):
        account = [f"--username={name}", f"--password={PASSWORD}", f"--email={name}@example.org"]
        rights = ["--must-change-password=false", f"--admin={name == 'root'}"]
        subprocess.run([*program, "admin", "user", "create", *account, *rights], check=True, capture_output=True)
    with stack.serving([*program, "web"], f"{issuer}/api/v1/version", folder / "gitea.log"):
        yield Gitea(issuer, callback_url)
