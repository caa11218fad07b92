"""The interactive figures of the Raft article.

Each figure is a function of the reader's choices. It runs a small `Group` of the shipped nodes from the start, and
returns what the page draws. A request carries all choices so far, so a figure must keep no state between requests.
"""
