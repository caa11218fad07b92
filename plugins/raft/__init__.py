"""The Raft plugin: a live cluster with fault injection and exact replay, and the commands that run real nodes.

The algorithm, its storage and its network are the library `quartet_raft`, which must not import this plugin. The plugin
runs the library's node in three ways. `lab` is a live cluster inside the host, which the site shows. `process` runs one
node per process, with a key-value store and etcd's API. `sim` runs nodes on a simulated network, disk and clock.

`RaftLab` is the state that the hooks share. README.md maps the paper to files and tests.
"""

from typing import TYPE_CHECKING

from host.api import lazy_hooks

if TYPE_CHECKING:
    from plugins.raft.hooks import *  # noqa: F403
else:
    __getattr__, __dir__ = lazy_hooks(globals())
