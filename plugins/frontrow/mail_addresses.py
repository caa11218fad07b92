"""The one rule for the e-mail addresses that people enter. It accepts only addresses that FrontRow can write to.

Stored addresses may have passed a laxer rule, so nothing checks them again.
"""

from typing import Annotated

from email_validator import validate_email
from pydantic import AfterValidator, StringConstraints


def _checked(address: str) -> str:
    if address:
        # Rehearsals may use the domain .test.
        validate_email(address, check_deliverability=False, test_environment=True)
    return address


AddressText = Annotated[str, StringConstraints(max_length=254, strip_whitespace=True)]
EmailAddress = Annotated[AddressText, AfterValidator(_checked)]
"""An address as it was typed, or an empty text."""
