"""Finds the person of a request, and keeps strangers out of private paths.

`SignIn` asks the proxy's headers, a token of the `Issuer`, and then plugins. It stores no passwords and no sessions.
Whatever cannot be checked lets nobody in.
"""
