"""OpenAI's Files and Batches APIs, which the gateway implements for every provider.

A `BatchStore` keeps files and batches in Postgres or on the local disk. A `Runner` leases a batch, and a `BatchRun`
sends each line to the gateway's own `/v1` app. Lines never go to a provider directly, so the key's limits and budget
apply to them. No file is ever in memory as a whole, unless a request refers to it.
"""
