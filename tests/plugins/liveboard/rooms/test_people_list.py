"""A client gets the whole list of people at any moment, and the changes once per tick."""

from itertools import product

from plugins.liveboard.core.frames import EDIT, Person, decode_frame
from plugins.liveboard.rooms.presence import PresenceBoard

ADA = Person(1, b"ada-site", EDIT, 0, "Ada")


def test_every_client_has_the_true_list_after_a_tick():
    for steps in product(("enter", "leave", "new client", "tick"), repeat=5):
        board, clients = PresenceBoard(), [set()]
        for step in (*steps, "tick"):
            if step == "enter":
                board.enter(ADA, 0)
            elif step == "leave":
                board.leave(ADA.number)
            elif step == "new client":
                clients.append({person.number for person in decode_frame(board.whole_people()).people})
            else:
                news = decode_frame(board.people_news())
                clients = [(known | {person.number for person in news.people}) - set(news.left) for known in clients]
                assert all(known == set(board.here) for known in clients), steps
