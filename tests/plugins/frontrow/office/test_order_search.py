"""The index finds what a comparison with every order finds, and reads few rows for it."""

import random

import pytest

from host.services.migrations import read_migrations
from plugins import frontrow
from plugins.frontrow.core.name_search import Search
from plugins.frontrow.office.erasure import erase_buyer
from plugins.frontrow.office.order_search import find_orders
from plugins.frontrow.orders import search_index
from plugins.frontrow.orders.details import correct_buyer
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.sizes_kit import add_orders, counting_rows
from tests.plugins.frontrow.small_venue import PLAN
from tests.plugins.frontrow.tickets.kit import buy

WORDS = """Jürgen Müller Mueller Muller Zoë Ångström Aagaard Strauß Søren Kjær İpek Yıldız Đorđević Djokic O’Brien
Oʼneil Anna-Maria van der Berg Sue Samuel J. A. Οδυσσέας Чехов 山田太郎 田中 ﬁnn Ｎｅｏ
7 12 120 007 ٣٤ bob1 x_y a'b\\c"""


@pytest.fixture
async def shop(front_row):
    # A seat's name is no search for a buyer, so no name here is a seat.
    hall = {"name": "Main", "tier": "gold", "rows": [PLAN["sections"][0]["rows"][0] | {"label": "Q"}]}
    shop = await opened(front_row, plan=PLAN | {"sections": [hall]})
    yield shop
    await shop.client.aclose()


async def names_found(postgres, words, **more):
    found, has_more = await find_orders(postgres, words, **more)
    return [order.buyer_name for order in found], has_more


def mistyped(chance, name):
    """A piece of the name as a clerk may type it."""
    forms = (name, name.upper(), name.replace(" ", ""), name.replace("ü", "ue"), " ".join(name.split()[::-1]))
    text = chance.choice(forms)
    start = chance.randrange(len(text))
    return text[start : start + chance.choice((1, 2, 3, 5, 9, 40))]


async def test_index_finds_the_same_pages_as_the_comparison_with_every_order(shop, monkeypatch):
    monkeypatch.setattr(search_index, "_RECENT_ORDERS", 40)
    chance, postgres = random.Random(1), shop.front_row.ctx.postgres
    names = [" ".join(chance.sample(WORDS.split(), chance.randint(1, 4))) for _ in range(250)]
    await add_orders(shop, names)
    for _ in range(250):
        typed, page = mistyped(chance, chance.choice(names)), chance.choice((0, 0, 1))
        if typed.strip():
            expected = list(filter(Search(typed).finds, names))[20 * page :]
            found = await names_found(
                postgres, typed, page=page, limit=20, event_id=chance.choice((None, shop.event_id))
            )
            assert found == (expected[:20], len(expected) > 20), typed


async def test_search_reads_few_rows_however_many_orders_there_are(shop, monkeypatch):
    monkeypatch.setattr(search_index, "_RECENT_ORDERS", 20)
    postgres = shop.front_row.ctx.postgres
    await add_orders(shop, [*["Ann Other"] * 2000, "Nora Feld"])
    await find_orders(postgres, "anybody")
    await postgres.execute("VACUUM ANALYZE frontrow.search_keys, frontrow.search_due")
    for words, count in (("feld", 1), ("other", 3), ("3FA9-C210", 0), ("Q 1", 0), ("", 3)):
        async with counting_rows(shop) as counted:
            assert len((await find_orders(counted.postgres, words, limit=3))[0]) == count
        assert counted.rows < 500, words


async def test_new_name_is_found_at_once_and_the_old_one_no_longer(shop):
    postgres, order = shop.front_row.ctx.postgres, await buy(shop, 0, name="Nora Feld")
    assert await names_found(postgres, "feld") == (["Nora Feld"], False)
    await correct_buyer(postgres, order["id"], {"name": "Nora Berg"})
    assert [(await names_found(postgres, words))[0] for words in ("feld", "berg")] == [[], ["Nora Berg"]]


async def test_erasure_takes_the_keys_of_all_orders_with_the_address_along(shop):
    postgres = shop.front_row.ctx.postgres
    await add_orders(shop, ["Don Quixote"], ["Don@example.org"])
    await find_orders(postgres, "quixote")
    not_indexed = await buy(shop, 0, name="Don Quixote", email="don@example.org")
    async with counting_rows(shop) as counted:
        assert await erase_buyer(counted.postgres, not_indexed["id"], "ada") == 2
        assert await counted.postgres.fetch_all("SELECT FROM frontrow.search_keys WHERE keys @@ 'qui'::tsquery") == []


async def test_migration_makes_the_orders_of_earlier_releases_due(shop):
    postgres = shop.front_row.ctx.postgres
    await add_orders(shop, ["Nora Feld"])
    await find_orders(postgres, "feld")
    await postgres.execute("DELETE FROM frontrow.search_keys")
    (migration,) = [each for each in read_migrations(frontrow.quartet_info().migrations) if each.number == 70]
    (filling,) = [line for line in migration.sql.decode().splitlines() if line.startswith("INSERT")]
    await postgres.execute(filling)
    assert await names_found(postgres, "feld") == (["Nora Feld"], False)
