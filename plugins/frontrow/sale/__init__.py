"""The public sale: venues, events, holds, the waiting room and the live seat map.

`HoldService` grants holds within the limits of an event. `Venues` and `LiveSeatsCache` keep copies of seat maps in
memory. A copy may be stale, so it must never decide a sale. Payment belongs to `orders`.
"""
