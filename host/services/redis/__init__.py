"""Redis on Trio, for one server, Sentinel or a cluster.

A plugin gets a `Redis`. Commands of all its tasks share one connection, and their replies are matched by order.
Blocking commands and subscriptions get connections of their own. A command that may have reached the server must not be
sent again silently: its caller gets `OutcomeUnknown`.
"""

from host.services.redis.client import Redis as Redis
from host.services.redis.client import RedisStatistics as RedisStatistics
from host.services.redis.cluster.plans import CrossSlot as CrossSlot
from host.services.redis.commands import Script as Script
from host.services.redis.dedicated import Dedicated as Dedicated
from host.services.redis.pipeline import Pipeline as Pipeline
from host.services.redis.pubsub import Missed as Missed
from host.services.redis.pubsub import PubSub as PubSub
from host.services.redis.pubsub import PubSubMessage as PubSubMessage
