"""`/v1`: reads the requests of clients and sends the answers."""
