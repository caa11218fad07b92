"""The judge of compaction: plays seeded stories on two boards at once, and compacts only one of them.

The pages are the real JavaScript modules in one Node process, on sockets to a real host. `story.js` has the rules,
`commands.js` what people do, `tab.js` a page, and `browser.js` what Node lacks. `runner.py` lets the weeks pass.

The stories of `episodes.js` judge identity instead: `meaning.js` says what people meant to take away and bring back.
"""
