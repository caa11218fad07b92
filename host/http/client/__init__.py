"""The HTTP client provided to plugins: httpx over our own HTTP/1.1 on Trio."""
