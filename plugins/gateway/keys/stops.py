"""Tells a client why its key does not work."""

from plugins.gateway.core.errors import UPGRADE_STEPS
from plugins.gateway.core.key_ids import name_of
from plugins.gateway.core.key_refusals import KeyRefusedError
from plugins.gateway.keys.key import ABSENCE_DAYS_MAX, Key


def why_stopped(key: Key) -> KeyRefusedError:
    """The error for a key that exists, but is not valid."""
    if key.has_expired:
        return _invalid(key, "key_expired", f"The key {key.name} has expired. Its last day was {key.expires}.")
    if key.team is None and key.team_name:
        return _invalid(key, "team_missing", f"The team {key.team_name} of this key no longer exists")
    if key.owner_has_left:
        message = (
            f"This key has stopped, because its owner is no longer in the team {key.team_name}. "
            "It works again when the owner signs in with one of the team's groups."
        )
        return _invalid(key, "owner_has_left", message)
    if key.owner_is_absent:
        message = (
            f"This key has stopped, because its owner has not signed in for {ABSENCE_DAYS_MAX} days. "
            f"It works again when the owner opens /gateway/keys. See {UPGRADE_STEPS}"
        )
        return _invalid(key, "owner_is_absent", message)
    error = KeyRefusedError(401, "key_paused", f"The key {key.name} is paused. It works again when it is resumed.")
    return error.of(key.tenant, key.team_name, "key_paused")


def key_revoked(key_id: str, team: str) -> KeyRefusedError:
    """The error for a key that exists no more."""
    name = name_of(key_id)
    error = KeyRefusedError(401, "invalid_api_key", f"The key {name} was revoked. Ask for a new key.")
    return error.of(key_id, team, "key_revoked")


def key_rotated(key: Key) -> KeyRefusedError:
    """The error for an earlier secret of a key."""
    message = f"The key {key.name} was rotated, and this secret no longer works. Use the key's new secret."
    return _invalid(key, "key_rotated", message)


def _invalid(key: Key, reason: str, message: str) -> KeyRefusedError:
    return KeyRefusedError(401, "invalid_api_key", message).of(key.tenant, key.team_name, reason)
