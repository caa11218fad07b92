"""What is wrong with the set-up of an operator's Postgres or Redis. The start and `quartet doctor` report it."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Obstacle:
    """One fault of a server's set-up. Neither text contains a password.

    Attributes:
        cause: what was found, such as "the server is a Sentinel, which stores no data".
        remedy: what the operator should change.
        is_fatal: whether the host cannot work until then. Otherwise it works with a limit, which `cause` names.
    """

    cause: str
    remedy: str
    is_fatal: bool = True
