"""Reads a table with one row per sold ticket, such as the sheet "Order positions" of pretix's export "Order data"."""

import csv
import io
from collections.abc import Sequence
from typing import Final

from plugins.frontrow.sale.plan_table import MORE_CELLS, WITH_DECIMALS, word_key
from plugins.frontrow.sale.table_file import Remark, UnreadableTable, decode, rows_from_header
from plugins.frontrow.sale.workbook_file import sheets_of

Rows = dict[int, dict[str, str]]
"""The cells by the keys of `_COLUMNS`, under their row's number in the file."""

_ROWS_MAX: Final = 60_000
# The first heading that a file has counts. pretix's come first, because its files also have the organiser's questions.
_COLUMNS: Final = {
    "code": "ticketsecret ticketcode secretdubillet secretodelaentrada secret barcode qrcode code codigo",
    "section": "seatzone sitzbereich zonedusiege zonadelabutaca section area zone bereich block seccion zona",
    "row": "seatrow sitzreihe rangeedusiege filadelabutaca row reihe rang rangee fila",
    "seat": "seatnumber sitzplatznummer sitzplatz nomdusiege numerodelabutaca "
    "seat seatno platz sitz place siege asiento number",
    "seatname": "seatname sitzbezeichnung nombredelasiento",
    "name": "attendeename nameteilnehmerin nomduparticipant nombredelasistente name lastname nachname nom nombre",
    "firstname": "firstname vorname prenom",
    "buyer": "invoiceaddressname rechnungsadressename nomdeladressedefacturation direcciondefacturacion buyer",
    "email": "email courriel correoelectronico emailaddress emailadresse mail correo",
    "language": "orderlocale bestellsprache languedelacommande idiomadelpedido language sprache langue idioma",
    "order": "ordercode bestellnummer codedecommande codigodelpedido order ordernumber orderid commande pedido",
    "status": "status statut estado",
    "blocked": "blocked gesperrt bloque bloqueado",
    "addon": "addontopositionid zusatzproduktzuposition addonalapositionid addonaliddeposicion addon",
    "checkedin": "checkinlists checkinlisten listesdenregistrement listadeasistentes checkedin",
    "product": "product produkt produit producto",
    "price": "price preis prix precio",
    "event": "eventslug kurznamederveranstaltung identifiantcourtdelevenement slugdelevento event performance",
    "date": "startdate beginn datededebut fechadeinicio date datum fecha",
}
_NO_HEADER: Final = "The file has no header with the columns “code” and “seat”. In pretix, export “Order positions”."
_SEVERAL_SHEETS: Final = "Several sheets have tickets. Save the sheet of this performance as a file of its own."
_TOO_MANY: Final = "The file has more than {most} rows. Export one performance at a time."
_NO_COLUMN: Final = "The file has no column “{column}”."


def read_tickets(data: bytes) -> tuple[Rows, list[Remark]]:
    """The rows of a CSV file or a workbook, and warnings. Raises `UnreadableTable`."""
    text, warnings = (None, []) if data.startswith(b"PK\x03\x04") else decode(data)
    tables = (rows_from_header(each, _is_header) for each in (sheets_of(data) if text is None else [text]))
    found = [(first[1], table) for table in tables if (first := next(table, None))]
    if len(found) != 1:
        raise UnreadableTable(Remark(_SEVERAL_SHEETS if found else _NO_HEADER))
    (header, table), rows = found[0], Rows()
    columns = _columns(header)
    for number, cells in table:
        if number > _ROWS_MAX:
            raise UnreadableTable(Remark(_TOO_MANY, {"most": _ROWS_MAX}))
        if extra := "".join(cells[len(header) :]):
            raise UnreadableTable(Remark(MORE_CELLS, {"row": number, "value": extra}))
        row = rows[number] = dict.fromkeys(_COLUMNS, "")
        row |= {name: cells[at] for name, at in columns.items() if at < len(cells)}
        row |= {name: whole[1] for name in ("code", "row", "seat") if (whole := WITH_DECIMALS.fullmatch(row[name]))}
    return rows, warnings + [Remark(_NO_COLUMN, {"column": name}) for name in ("name", "email") if name not in columns]


def text_of(rows: Rows) -> str:
    """A short file with the same rows under the same numbers. The preview's form carries it."""
    writer = csv.DictWriter(text := io.StringIO(), _COLUMNS)
    writer.writeheader()
    writer.writerows(rows.get(number, {}) for number in range(2, max(rows, default=0) + 1))
    return text.getvalue()


def _columns(header: Sequence[str]) -> dict[str, int]:
    places: dict[str, int] = {}
    for at, word in enumerate(map(word_key, header)):
        # In French, pretix has this heading for the seat's name, and again for its number.
        places[word] = at if word == "nomdusiege" else places.get(word, at)
    found = {name: places[word] for name, words in _COLUMNS.items() for word in words.split()[::-1] if word in places}
    # pretix's questions follow its add-on column. A question "Status" must not replace the French "Statut".
    return found | _columns(header[: found["addon"]]) if "addon" in found else found


def _is_header(cells: Sequence[str]) -> bool:
    columns = _columns(cells)
    return "code" in columns and ("seat" in columns or "section" in columns)
