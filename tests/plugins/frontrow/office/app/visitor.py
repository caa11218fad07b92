"""Somebody at the office's pages: follows redirects, keeps cookies, and sends forms as a browser does."""

import re
from html import unescape

import httpx

OFFICE = "/frontrow/office"
PASSWORD = "correct horse battery"
TOKEN = "the-admin-token-of-the-tests"
ADMIN = {"authorization": f"Bearer {TOKEN}"}
_HIDDEN = re.compile(r'<input type="hidden" name="([^"]+)" value="([^"]*)"')


class Visitor:
    """A browser without scripts. `page` is the last answer."""

    def __init__(self, transport):
        self.http = httpx.AsyncClient(transport=transport, base_url="http://test", timeout=30, follow_redirects=True)
        self.page = None

    async def see(self, path):
        """Go to a page of the office; its text."""
        self.page = await self.http.get(OFFICE + path)
        return self.text

    async def send(self, path, files=None, **fields):
        """Send a form with the token of the page where we are; the text of what comes."""
        found = re.search(r'name="form_token" value="([^"]+)"', self.page.text)
        data = {"form_token": found[1] if found else ""} | fields
        self.page = await self.http.post(OFFICE + path, data=data, files=files)
        return self.text

    @property
    def hidden(self):
        """The hidden fields of the page where we are."""
        return dict(_HIDDEN.findall(self.page.text))

    def hidden_of(self, path):
        """The hidden fields of the page's form that is sent to `path`."""
        form = re.search(rf'<form method="post" action="{OFFICE}{path}".*?</form>', self.page.text, re.DOTALL)
        return dict(_HIDDEN.findall(form[0]))

    async def sign_in(self, name, password=PASSWORD):
        await self.see("/sign-in")
        return await self.send("/sign-in", name=name, password=password)

    @property
    def text(self):
        """What is to be read on the page, without its tags."""
        return re.sub(r"\s+", " ", unescape(re.sub(r"<[^>]*>", " ", self.page.text)))
