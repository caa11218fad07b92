"""Only a refusal of the address or of the message itself ends the tries."""

import smtplib

import pytest

from plugins.frontrow.tickets.mail_refusals import refusal_of

FINAL, ONE_WAITS, ALL_WAIT = (True, False), (False, False), (False, True)


def at_recipient(code, text):
    return smtplib.SMTPRecipientsRefused({"limit@example.org": (code, text.encode())})


@pytest.mark.parametrize(
    ("error", "meaning"),
    [
        (smtplib.SMTPDataError(550, b"5.4.5 Daily user sending quota exceeded."), ALL_WAIT),
        (smtplib.SMTPDataError(554, b"5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException"), ALL_WAIT),
        (smtplib.SMTPDataError(454, b"Throttling failure: Daily message quota exceeded."), ALL_WAIT),
        (at_recipient(550, "only 10 messages per day"), ALL_WAIT),
        (smtplib.SMTPAuthenticationError(535, b"5.7.8 Bad credentials"), ALL_WAIT),
        (smtplib.SMTPSenderRefused(550, b"5.1.1 Sender unknown", "a@example.org"), ALL_WAIT),
        (smtplib.SMTPNotSupportedError("STARTTLS extension not supported by server."), ALL_WAIT),
        (at_recipient(530, "Must issue a STARTTLS command first"), ALL_WAIT),
        (at_recipient(504, "5.5.2 Helo command rejected: need fully-qualified hostname"), ALL_WAIT),
        (at_recipient(550, "5.1.1 Sender address rejected: User unknown"), ALL_WAIT),
        (at_recipient(421, "Closing"), ALL_WAIT),
        (at_recipient(552, "No room"), ONE_WAITS),
        (smtplib.SMTPSenderRefused(552, b"Message size exceeds fixed limit", "a@example.org"), FINAL),
        (ConnectionRefusedError(), ALL_WAIT),
        (smtplib.SMTPDataError(554, b"Message rejected: Email address is not verified."), ONE_WAITS),
        (at_recipient(554, "5.7.1 Relay access denied"), ONE_WAITS),
        (at_recipient(552, "5.2.2 Mailbox over quota"), ONE_WAITS),
        (at_recipient(450, "4.2.0 Greylisted"), ONE_WAITS),
        (at_recipient(550, "5.1.1 User unknown in relay recipient table"), FINAL),
        (at_recipient(550, "<limit@example.org>: no such mailbox"), FINAL),
        (smtplib.SMTPDataError(552, b"5.3.4 Message size exceeds fixed limit"), FINAL),
        (ValueError("'x@_' is not an e-mail address"), FINAL),
    ],
)
def test_refusal_is_read_as_its_server_means_it(error, meaning):
    refusal = refusal_of(error)
    assert (refusal.is_final, refusal.stops_all) == meaning
    assert "@" not in refusal.answer
