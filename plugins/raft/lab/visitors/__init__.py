"""What a visitor without the admin token may do to the shared lab.

`Visitors` carries out one action at a time and remembers who caused each fault. `Shares` limits each visitor's rate.
A visitor's faults, keys and recordings are kept apart from those of others, and expire. No visitor may lose data,
change the members or keep the lab from the next visitor.
"""
