"""The host's own pages and routes: the overview, health, metrics, the API document, benchmarks and articles.

`routes` serves the documents that `host.runtime.status` builds. `start_proofs` runs each plugin's proof once, so that
the overview shows measured results. The site learns of plugins only through their hooks.
"""
