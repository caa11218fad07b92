"""The administrator's secrets for the hosts of the test kit, which all have the same token."""

from host.sign_in.admin.passes import Passes
from host.sign_in.admin.token import TOKEN_FILE
from host.testing import ADMIN_HEADERS

TOKEN = ADMIN_HEADERS["authorization"].removeprefix("Bearer ")


def session_cookie(token=TOKEN):
    """The name and the value of a new session's cookie, for a site without TLS."""
    passes = Passes(token)
    return f"quartet_admin_{passes.site_id}", passes.new_session()


def sign_in_browser(context, url, token=TOKEN):
    """Give a browser's context a session of the administrator."""
    name, value = session_cookie(token)
    context.add_cookies([{"name": name, "value": value, "url": url, "httpOnly": True, "sameSite": "Lax"}])


def give_token(data_dir):
    """Let a host with a configuration of the test's own have this token too."""
    data_dir.mkdir(parents=True, exist_ok=True)
    (data_dir / TOKEN_FILE).write_text(TOKEN)
