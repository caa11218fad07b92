"""Who may enter a board, in which role, and how much one address may ask for.

A link's key grants a role, which is a pure function of the key and the room's row. `Passwords` checks the optional
password and limits guessing. `Visitors` holds each address's rate limits; administrators have none. This package only
decides. It must not open a room or change a board.
"""

from quartet.aliases import former_names

__getattr__ = former_names(__name__)
