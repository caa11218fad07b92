"""An order's state and amounts have one owner, and the owner follows the table of transitions."""

import re
from contextlib import suppress
from datetime import UTC, datetime

import psycopg
import pytest

from plugins.frontrow import order_state
from plugins.frontrow.core.checkout import STATES, STEPS
from plugins.frontrow.core.desk import desk_payment
from plugins.frontrow.orders import buyers
from plugins.frontrow.seats.claim_statement import CLAIM_MANY
from plugins.frontrow.seats.claims import Claim, parameters_of
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.source_kit import files_with, texts_of
from tests.schemas.regenerate import SCHEMAS

# A view of the orders can be updated too, and a table's name in a field may be any table.
ORDERS = r"(ONLY\s+)?(\S+\.)?(\"?\w*orders\b|\{\}(?!\.))"
CHANGES_ORDERS = re.compile(
    rf"(UPDATE|MERGE\s+INTO)\s+{ORDERS}.*\bSET\b|INSERT\s+INTO\s+{ORDERS}.*\bDO\s+UPDATE\b", re.IGNORECASE | re.DOTALL
)
OWNED = (
    "state|steps|method|payment_id|pay_by|try_at|tries|is_rehearsal"
    "|currency|price|authorised|captured|refunded|seats|area_id|quantity|nths_given_back"
)
SETS_OWNED_COLUMN = re.compile(rf"\b({OWNED})\s*=|\bSET\s*\([^)]*\b({OWNED})\b", re.IGNORECASE)
ADD_VOUCHER = """
WITH voucher AS (INSERT INTO frontrow.vouchers (code, percent) VALUES ('TEN', 10) RETURNING id)
INSERT INTO frontrow.voucher_uses (order_id, voucher_id, discount) SELECT %s, id, 0 FROM voucher RETURNING voucher_id
"""


def test_only_two_modules_update_orders():
    assert files_with(CHANGES_ORDERS) == {"order_state.py", "orders/details.py"}


def test_no_trigger_or_function_updates_orders():
    statements = (SCHEMAS / "frontrow.sql").read_text(encoding="utf-8").split(";")
    assert [each for each in statements if CHANGES_ORDERS.search(each)] == []


def test_details_leave_state_and_amounts_to_their_owner():
    assert "orders/details.py" not in files_with(SETS_OWNED_COLUMN)
    assert not {column.name for column in buyers.COLUMNS.values()} & set(OWNED.split("|"))


def test_owner_takes_every_new_state_from_the_table():
    assert "order_state.py" not in files_with(re.compile(r"UPDATE frontrow\.orders[^()]*?\bSET state = '"))


@pytest.mark.parametrize(
    "source",
    [
        '"UPDATE frontrow.orders SET price = 0"',
        '"update only frontrow.orders AS known\\n set price=0"',
        '("UPDATE " "frontrow.orders " "SET price = 0")',
        'f"UPDATE {schema}.orders SET price = 0"',
        'f"UPDATE frontrow.{table} SET price = 0"',
        '"UPDATE frontrow.real_orders SET (reason, price) = (NULL, 0)"',
        '"MERGE INTO frontrow.orders USING other ON true WHEN MATCHED THEN UPDATE SET price = 0"',
        '"INSERT INTO frontrow.orders VALUES (1) ON CONFLICT (id) DO UPDATE SET price = 0"',
    ],
)
def test_search_finds_each_way_to_write_such_a_statement(source):
    assert any(CHANGES_ORDERS.search(text) and SETS_OWNED_COLUMN.search(text) for text in texts_of(source))


async def reserve(connection, order):
    await order_state.reserve(connection, order.id, datetime(2031, 1, 1, tzinfo=UTC))


async def pay_reservation(connection, order):
    await order_state.pay_reservation(connection, order.id, "cash")


async def lose_voucher(connection, order):
    (voucher_id,) = await (await connection.execute(ADD_VOUCHER, [order.id])).fetchone()
    await order_state.lose_voucher(connection, voucher_id)


async def claim(connection, order, money=None):
    wanted = Claim(order.id, order.event_id, order.seats, order.buyer, is_order=True, money=money)
    await connection.execute(CLAIM_MANY, parameters_of([wanted]))


async def claim_with_money(connection, order):
    await claim(connection, order, desk_payment(order.id, order.price))


async def state_after(postgres, order, state, take_step):
    """Where a step leads from this state. Nothing is committed, so the checkout never sees the order move."""
    async with postgres.transaction() as connection:
        await connection.execute("UPDATE frontrow.orders SET state = %s", [state])
        with suppress(AssertionError):
            await take_step(connection, order)
        (reached,) = await (await connection.execute("SELECT state FROM frontrow.orders")).fetchone()
        raise psycopg.Rollback
    return reached


async def test_statements_with_a_step_of_their_own_move_orders_only_as_the_table_says(front_row):
    shop = await opened(front_row)
    order = await front_row.orders.checkout.store.find((await shop.order(0))["id"])
    await shop.client.aclose()
    steps_by_statement = {
        reserve: ["reserve"],
        pay_reservation: ["pay_reservation"],
        lose_voucher: ["lose_voucher"],
        claim: ["claim"],
        claim_with_money: ["authorise", "claim"],
    }
    for take_step, names in steps_by_statement.items():
        for state in STATES:
            expected = state
            for name in names:
                if expected in STEPS[name].of:
                    expected = STEPS[name].to
            assert await state_after(front_row.ctx.postgres, order, state, take_step) == expected, (names, state)
