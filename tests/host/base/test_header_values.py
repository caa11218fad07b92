"""The values of HTTP's headers are read as RFC 9110 defines them."""

import pytest

from host.base.header_values import accepts_coding, media_type, preferred_type


@pytest.mark.parametrize("header", ["gzip", "GZIP", "*", "br;q=1.0, gzip;q=0.001", "br, *;q=0.1"])
def test_gzip_is_accepted_in_any_case_and_by_a_wildcard(header: str) -> None:
    assert accepts_coding(header, "gzip")


@pytest.mark.parametrize("header", ["", "identity", "*;q=0", "*, gzip;q=0", "gzip; Q=0.0"])
def test_gzip_is_refused(header: str) -> None:
    assert not accepts_coding(header, "gzip")


@pytest.mark.parametrize(
    ("accept", "expected"),
    [
        ("", "text/html"),
        ("*/*", "text/html"),
        ("image/png", "text/html"),
        ("application/json;q=0", "text/html"),
        ("application/json, text/plain, */*", "application/json"),
        ("Application/JSON; charset=UTF-8", "application/json"),
        ("application/json, text/html;q=0.1", "application/json"),
    ],
)
def test_the_highest_ranked_type_is_preferred(accept: str, expected: str) -> None:
    assert preferred_type(accept, ("text/html", "application/json")) == expected


@pytest.mark.parametrize("header", ["text/csv", " Text/CSV ; charset=utf-8", "text/csv;" + "a=b;" * 300])
def test_a_media_type_has_no_case_and_no_parameters(header: str) -> None:
    assert media_type(header) == "text/csv"
