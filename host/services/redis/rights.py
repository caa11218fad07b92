"""The rights that Quartet needs of a Redis user, as the rules of `ACL SETUSER`."""

from typing import Final

from host.services.obstacles import Obstacle

SENTINEL_RULES: Final = ("+ping", "+sentinel|get-master-addr-by-name", "+sentinel|master")


def sentinel_rights_missing(username: str | None) -> Obstacle:
    """The obstacle for a user of the Sentinels that may not ask for the primary."""
    return Obstacle(
        "the user of the Sentinels may not ask for the primary",
        f"run on every Sentinel: ACL SETUSER {username or 'default'} {' '.join(SENTINEL_RULES)}",
    )
