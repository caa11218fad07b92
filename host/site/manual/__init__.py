"""The manual at `/-/manual`: the Markdown files of `docs/` as pages of the site, with a search.

`places` says which files belong to the manual, and at which address. `markdown` turns one file into a `Document`,
with the help of `site_html` and `passages`. `indexing` puts all passages into a database, and `index_file` names its
file. `query` reads a question, and `search` finds the passages that answer it. `library` keeps the documents and the
index, and `routes` serves them.

A host that runs in a checkout has its operator's secrets in the same folder. So only the files that `places` allows
may be read.
"""
