"""The service behind `extension.Boards`.

An open `BoardCopy` is a replica, as a page is: it has its own picture, and writes ordinary operations under a site of
its own. `objects` translates between those and the public fields. Clients need to know nothing of plugins.
"""
