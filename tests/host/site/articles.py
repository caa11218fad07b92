"""The articles of the host and of the built-in plugins."""

from host.application import WEB
from host.site.article_parts import Published
from host.site.writing import own_articles
from plugins import frontrow, gateway, liveboard, raft

BUILT_IN = {"frontrow": frontrow, "raft": raft, "liveboard": liveboard, "gateway": gateway}
PUBLISHED = [
    *(
        Published(each, name, (WEB.parent,))
        for name, plugin in BUILT_IN.items()
        for each in plugin.quartet_info().articles
    ),
    *own_articles(WEB),
]
ARTICLES = [each.article for each in PUBLISHED]
