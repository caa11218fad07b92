"""The generators of the manual's reference pages. Each module has a function `pages`, which returns its `Page`s."""
