"""Turns a provider's refusal of a hint into a lesson, and applies lessons to later requests.

A *hint* is a parameter that only tunes an answer. `hints` finds them in a request, `refusals` reads which one a
provider has refused, `remedies` chooses what to send instead, and `lesson` applies that choice.
"""
