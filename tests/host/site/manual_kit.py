"""Reads the manual from a running host, as a visitor's browser does."""

from html.parser import HTMLParser
from urllib.parse import unquote, urldefrag, urljoin, urlsplit

BROWSER = {"accept": "text/html"}


class Seen(HTMLParser):
    """The ids and addresses in a page's main part."""

    def __init__(self, html):
        super().__init__()
        self.ids = []
        self.addresses = []
        self.feed(html.partition("<main")[2].partition("</main>")[0])

    def handle_starttag(self, tag, attrs):
        for name, value in attrs:
            if name == "id":
                self.ids.append(value)
            elif name in ("href", "src") and not urlsplit(value).scheme:
                self.addresses.append(value)


def crawl(http, start="/-/manual"):
    """Follow every link from the contents. Returns the addresses that answered, and the faults."""
    pages = {}
    links = [start]
    faults = []
    for link in links:
        address, anchor = urldefrag(link)
        if address not in pages:
            answer = http.get(address, headers=BROWSER)
            if answer.status_code != 200:
                faults.append(f"{address} answers {answer.status_code}")
            is_page = answer.headers["content-type"].startswith("text/html")
            pages[address] = Seen(answer.text if is_page else "")
            links += [urljoin(address, each) for each in pages[address].addresses]
        if anchor and pages[address].ids.count(unquote(anchor)) != 1:
            faults.append(f"{link} has not exactly one target")
    return set(pages), faults


def found(http, question):
    """The addresses of the search's results, best first."""
    answer = http.get("/-/manual/search", params={"q": question}, headers={"accept": "application/json"})
    return [result["url"] for result in answer.raise_for_status().json()["results"]]


def assert_manual_is_whole(http):
    addresses, faults = crawl(http)
    assert faults == []
    assert addresses >= {
        "/-/manual/raft/etcd",
        "/-/manual/pictures/frontrow.webp",
        "/-/manual/project/CHANGELOG",
        "/-/manual/project/plugins/raft/README",
        "/-/manual/files/deploy/quartet.service",
        "/-/manual/files/examples/replicated/counter.py",
    }
    assert found(http, "hold_ttl")[0] == "/-/manual/operating/configuration-keys#row.hold_ttl"
