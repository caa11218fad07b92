"""Admission at several doors, with phones as scanners.

`Admissions` decides each scan in Postgres and keeps the phones' lists up to date. One phone per event may decide by
itself while it is offline, and reports its admissions later. A scan must never wait for another phone.
"""
