"""The site's pages and files: templates, static files, compression and ETags.

`Pages` renders the Jinja templates of a folder within the common layout, and serves the files beside them.
`CachedDocument` holds an answer that is built once and sent often. Nothing here decides who may see a page.
"""
