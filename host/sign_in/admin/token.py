"""Finds the admin token: `admin.token`, or else the one that the first start has made in the data folder."""

import os
import secrets
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from host.base.data_dir import ensure_directory, reason
from host.base.durable import sync_file, sync_folder
from host.base.errors import HostError
from host.base.secret import UNGUESSABLE_CHARS

if TYPE_CHECKING:
    from host.config.essentials import Essentials
    from host.config.settings import Settings

TOKEN_FILE: Final = "admin-token"
_OWNER_ONLY: Final = 0o600


def read_token(settings: "Settings | Essentials") -> str:
    """The admin token. Raises `HostError` if there is none yet, or if this user may not read it."""
    configured = settings.admin.token
    if configured is None:
        return _read_file(settings.data.dir.absolute() / TOKEN_FILE)
    return configured.reveal()


def read_signing_key(settings: "Settings | Essentials") -> str:
    """The secret that signs links and sessions.

    Forged cookies would let a client guess a short token without any limit. So such a token gets the file's token too.
    """
    token = read_token(settings)
    if len(token) >= UNGUESSABLE_CHARS:
        return token
    return token + _read_file(settings.data.dir.absolute() / TOKEN_FILE)


def make_token(settings: "Settings") -> None:
    """Make the data folder's token, if the host needs one and has none. Several processes may call this at once."""
    configured = settings.admin.token
    if configured is not None and len(configured.reveal()) >= UNGUESSABLE_CHARS:
        return
    path = ensure_directory(settings.data.dir.absolute()) / TOKEN_FILE
    try:
        if not path.exists():
            _create_file(path)
        # A copy of the folder may have lost the file's mode.
        if path.stat().st_mode & 0o077:
            path.chmod(_OWNER_ONLY)
    except OSError as error:
        raise HostError(f"the admin token cannot be kept in {path}: {reason(error)} — set admin.token") from error


def _create_file(path: Path) -> None:
    """The file appears whole or not at all, and never replaces another."""
    with tempfile.NamedTemporaryFile("w", dir=path.parent, prefix=f".{path.name}-") as draft:
        draft.write(secrets.token_hex(32) + "\n")
        draft.flush()
        sync_file(draft.fileno())
        with suppress(FileExistsError):
            os.link(draft.name, path)
    sync_folder(path.parent)


def _read_file(path: Path) -> str:
    try:
        token = path.read_text(errors="replace").strip()
    except FileNotFoundError:
        remedy = "`quartet run` makes it. Run this command in the host's folder, or with the host's --config"
        raise HostError(f"there is no admin token in {path} — {remedy}") from None
    except OSError as error:
        raise HostError(f"the admin token in {path} cannot be read: {reason(error)} — be the host's user") from None
    is_usable = token.isascii() and token.isprintable()
    if len(token) < UNGUESSABLE_CHARS or not is_usable:
        raise HostError(f"{path} holds no admin token — delete the file, and the next start makes a new one")
    return token
