"""What the tests of a Redis user's rights share."""

from host.services.redis.rights import built_in_needs

PLUGINS = dict(built_in_needs())
