"""Who may enter a board, in which role, and how much one address may ask for.

A link's key grants a role, which is a pure function of the key and the room's row. `BoardPasswords` checks the
optional password and limits guessing. `Visitors` holds each address's rate limits; administrators have none. This
package only decides. It must not open a room or change a board.
"""
