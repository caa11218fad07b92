"""The app. Nothing in it knows the prefix that it is mounted under."""

from host.api import Postgres
from quart import abort, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue
from quart_trio import QuartTrio

ENTRIES_MAX = 1000
NAME_CHARS_MAX = 50
TEXT_CHARS_MAX = 500


def build_app(postgres: Postgres) -> QuartTrio:
    """Make the app anew for each start of the plugin, with the services of that start."""
    app = QuartTrio(__name__)
    # Quart would stop sending an answer after a minute, and the host has limits of its own.
    app.config["RESPONSE_TIMEOUT"] = None

    @app.get("/")
    async def show() -> ResponseReturnValue:
        rows = await postgres.fetch_all("SELECT name, text FROM guestbook.entries ORDER BY id DESC LIMIT 100")
        return await render_template("guestbook.html", entries=rows)

    @app.post("/")
    async def sign() -> ResponseReturnValue:
        form = await request.form
        name, text = form.get("name", "").strip(), form.get("text", "").strip()
        if not 0 < len(name) <= NAME_CHARS_MAX or not 0 < len(text) <= TEXT_CHARS_MAX:
            abort(400, f"A name has up to {NAME_CHARS_MAX} characters, and a text up to {TEXT_CHARS_MAX}.")
        if "\0" in name + text:
            abort(400, "A name or a text cannot have the character NUL.")
        async with postgres.transaction() as connection:
            await connection.execute("INSERT INTO guestbook.entries (name, text) VALUES (%s, %s)", [name, text])
            await connection.execute(
                "DELETE FROM guestbook.entries WHERE id <= (SELECT max(id) - %s FROM guestbook.entries)", [ENTRIES_MAX]
            )
        return redirect(url_for("show"), 303)

    return app
