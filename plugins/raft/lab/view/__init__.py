"""Describes a cluster for the page.

`Picture` builds the state document and its deltas from a `Scene`, which is the live cluster or a replay. A `LabEvent`
is one line of the event list, and `Feed` broadcasts the deltas to all open pages. This package only reads the nodes,
and a slow page must never delay them.
"""
