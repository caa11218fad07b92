"""The checks that decide who sent a request, and whether it may pass.

`security.Policy` checks the Host and Origin headers and the content type. `administrator` recognises the admin token
and the browser's session. `forwarded` takes the client's address from trusted proxies only. The limiters count a
client's requests, password guesses and slow jobs. A guard must not trust a header that any client can set.
"""
