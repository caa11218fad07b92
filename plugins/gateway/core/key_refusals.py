"""The errors for a key that the gateway does not accept."""

from typing import Self

from plugins.gateway.core.errors import ApiError


class KeyRefusedError(ApiError):
    """The gateway knows the key, which has ended or stopped."""

    key_id = team = reason = ""

    def of(self, key_id: str, team: str, reason: str) -> Self:
        """This error, with what the request log gets."""
        self.key_id = key_id
        self.team = team
        self.reason = reason
        return self


class UnknownSecretError(ApiError):
    """This process cannot tell whose secret it is. The store may know more."""
