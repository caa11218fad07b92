"""Tickets as pages, PDF files and e-mails, and the record of which ones were used.

`Tickets` builds a booking's tickets from the database at each request. `MailQueue` sends e-mails at least once, in
order per booking. A slow mail server must never delay a purchase.
"""
