"""The line of a start that says how to become the administrator."""

from host.config.settings import Settings
from host.sign_in.admin.passes import LINK_TERMS, Passes


def admin_hint(settings: Settings, passes: Passes, listener_url: str, *, shows_link: bool) -> str:
    """`shows_link` means that the line goes to a terminal, and to no log."""
    if not shows_link or not listener_url.startswith("http"):
        return "`quartet admin link` prints a link that signs a browser in as the administrator."
    link = passes.new_link(listener_url + settings.server.fixed_path_prefix)
    return f"Sign in as the administrator. This link {LINK_TERMS}; `quartet admin link` prints a new one.\n  {link}"
