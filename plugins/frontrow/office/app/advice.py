"""Turns an error of the mail server or of Kafka into its cause and the setting to check, in the page's language."""

import re
from typing import Final

from plugins.frontrow.office.app.texts import say

_MAIL: Final = {"server": "mail_server", "security": "mail_security", "login": "mail_username, mail_password"}
_KAFKA: Final = {
    "server": "kafka_brokers, kafka_ca_file",
    "security": "kafka_security_protocol",
    "login": "kafka_username, kafka_password, kafka_sasl_mechanism",
}


def advice_for(kind: str, error: str) -> str:
    """A sentence about the error of an entry of this kind, or "" if the error is no known mistake of a set-up."""
    keys = _KAFKA if error.startswith("Kafka") else _MAIL if kind.startswith("mail") else None
    causes = {
        r"^Kafka.*(alert[\w ]*(certificate|unknown ca)|ssl\.(key|certificate)\.|key check)": say(
            "The client certificate is missing or refused. Check kafka_cert_file and kafka_key_file."
        ),
        r"cluster authorization": say("Our user needs the right to write to the topic."),
        r"certificate|ssl\.ca\.": say(
            "The server’s certificate is not trusted, or is for another name. Check {server}."
        ),
        r"gaierror|resolve|mail_server": say("The server’s name is unknown. Check {server}."),
        r"connection ?refused|unreachable": say("No server answers at this address and port. Check {server}."),
        r"SSL\w*Error|(SSL|SASL).handshake|STARTTLS|AUTH extension|^538|security\.protocol": say(
            "The server expects another kind of encryption or sign-in. Check {security} and the port."
        ),
        r"^53[045]|authenticat|relay(ing| access)": say("The server refuses our sign-in, or needs one. Check {login}."),
        r"mail_from|sender (address|verify|unknown)": say("The sender’s address is refused. Check mail_from."),
        r"unknown topic|topic authorization": say(
            "The topic does not exist, or we may not write to it. Check kafka_topic."
        ),
        r"^\D.*(timed out|unexpectedly closed|disconnected)": say(
            "The server stays silent or hangs up. If that lasts, check {security}, the port and the firewall."
        ),
    }
    found = (text for pattern, text in causes.items() if re.search(pattern, error, re.IGNORECASE))
    return next(found, "").format(**keys) if keys else ""
