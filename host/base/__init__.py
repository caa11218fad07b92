"""Small types and functions that every part of the host needs: errors, secrets, units, text files and the like.

`HostError` is the root of the host's errors. `Secret` holds a value that must not be shown, and `RestartSchedule`
decides when a failed plugin starts again. Nothing here may import the rest of the host.
"""
