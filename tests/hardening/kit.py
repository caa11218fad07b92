"""For the tests that walk every route."""

import re
from dataclasses import dataclass

from tests.plugins.frontrow.office.app.visitor import OFFICE, PASSWORD

NO_ID = "00000000-0000-4000-8000-000000000000"


@dataclass(frozen=True, order=True)
class Route:
    template: str
    method: str

    def __str__(self):
        return f"{self.method} {self.template}"

    def path(self, values):
        path = re.sub(r"<uuid:\w+>|\{order_id\}", NO_ID, self.template)
        path = re.sub(r"<any\((\w+)[^>]*>", r"\1", path)
        for placeholder, value in values.items():
            path = path.replace(placeholder, value)
        return re.sub(r"\{[^}]*\}|<[^>]*>", "1", path)


async def enter_office(http):
    async def take_token():
        page = await http.get(f"{OFFICE}/", follow_redirects=True)
        http.headers["x-form-token"] = re.search(r'name="form_token" value="([^"]+)"', page.text)[1]

    await take_token()
    made = await http.post(f"{OFFICE}/first-account", data={"name": "Ada", "password": PASSWORD})
    assert made.status_code == 303
    await take_token()
