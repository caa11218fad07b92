"""The manual's site with the host's own sign-in: nginx with TLS, a path prefix, two workers and Keycloak."""

from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import psycopg

from host.config.toml_text import toml_value
from host.testing import host_process
from tests.browser.clients import sign_in_stack as stack
from tests.browser.killed_host import KilledHost
from tests.host.http.server.proxies_kit import nginx_conf, replaced
from tests.host.sign_in import recipe
from tests.host.sign_in.kit import secret_set
from tests.plugins.gateway.kit import INSTANT
from tests.ports import free_port
from tests.soak.cluster.programs import Program

MANUAL = (recipe.ROOT / "docs/operating/openid-connect.md").read_text()
PEOPLE = {
    "root": ["admins"],
    "ada": ["research", "desk"],
    "bob": ["sales", "desk"],
    "cem": ["research"],
    "dee": ["research", "desk"],
    "eve": ["sales"],
    "fay": ["sales"],
}
TEAMS = {team: {"budget_usd": 10, "member_groups": [team]} for team in ("research", "sales")}
PLUGINS = {
    "frontrow": {"demo": False, "roles": {"organiser": ["admins"], "box-office": ["desk"]}},
    "gateway": {**INSTANT, "providers_from_environment": False, "use_postgres": True, "teams": TEAMS},
    "liveboard": {},
}
_AGE = "UPDATE quartet_sign_in.sessions SET checked_at = checked_at - interval '61 s' WHERE person = %s"


@dataclass(frozen=True)
class Site:
    """`url` has the path prefix."""

    url: str
    issuer: str
    hosts: KilledHost
    access_log: Path
    postgres_url: str

    def make_renewal_due(self, name):
        with psycopg.connect(self.postgres_url) as connection:
            aged = connection.execute(_AGE, (stack.id_of(self.issuer, name),))
            assert aged.rowcount > 0


def _host_sets(folder, sign_in):
    sets = [f"sign_in.{key}={toml_value(value)}" for key, value in sign_in.items() if key != "client_secret"]
    sets.append(secret_set(folder, "sign_in.client_secret", stack.CLIENT_SECRET))
    sets.append(f'server.path_prefix="{recipe.PREFIX}"')
    sets.append('server.trusted_proxies=["127.0.0.1"]')
    sets.append('server.allowed_hosts=["localhost"]')
    sets.append("server.workers=2")
    return tuple(sets)


def _nginx(folder, port, host_url):
    command = nginx_conf(folder, port, host_url.removeprefix("http://"), recipe.PREFIX)
    configuration = folder / "nginx.conf"
    configuration.write_text(replaced(configuration.read_text(), ("access_log off", f"access_log {folder}/access.log")))
    return Program("nginx", folder, port, command)


@contextmanager
def own_site(folder, keycloak_url, postgres_url, redis_url):
    port = free_port()
    url = f"https://localhost:{port}{recipe.PREFIX}"
    issuer = f"{keycloak_url}/realms/company"
    sign_in = recipe.first_block("toml", MANUAL)["sign_in"]
    sign_in |= recipe.first_block("toml", recipe.SHOP_SECTION)["sign_in"]
    sign_in |= {"issuer": issuer, "admin_groups": ["admins"]}
    stack.create_realm(issuer, sign_in["client_id"], f"{url}/-/sign-in/callback", PEOPLE)
    sets = _host_sets(folder, sign_in)

    def start(more_sets):
        return host_process(
            PLUGINS, data_dir=folder, postgres_url=postgres_url, redis_url=redis_url, sets=(*sets, *more_sets)
        )

    with ExitStack() as started:
        hosts = KilledHost(start)
        started.callback(hosts.stop)
        nginx = _nginx(folder, port, hosts.host.url.removesuffix(recipe.PREFIX))
        nginx.start()
        started.callback(nginx.kill)
        yield Site(url, issuer, hosts, folder / "access.log", postgres_url)
