"""The parts of the generator of the plugin API's pages. They read the source and import none of it.

So the pages are the same with every Python and every version of a library. `topics` says which names are on which page.
`source` finds their definitions, `signatures` and `docstrings` turn those into text, and `sections` lays the text out.
"""
