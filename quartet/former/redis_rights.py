"""The table of the built-in plugins' needs in Redis, which each plugin now declares itself."""

from typing import Final

from host.services.redis.rights import built_in_needs

PLUGINS: Final = dict(built_in_needs())
