"""When a failed plugin is started again: a pure function of the times at which it failed.

Erlang/OTP's restart intensity (`supervisor`, "Maximum Restart Intensity") with exponential back-off in place of
OTP's immediate restart: at most `intensity` failures in `window_s`, each waited out longer, until a run has stayed
up for `window_s`.
"""

from dataclasses import dataclass, field

BACKOFF_FIRST_S = 0.1
BACKOFF_MAX_S = 30.0
SERVICE_BACKOFF_MAX_S = 2.0
"""Between two starts of a plugin whose service is away: it runs again soon after the service does."""


@dataclass(slots=True)
class RestartSchedule:
    """The failures of one plugin and what follows from them.

    `intensity` failures within `window_s` seconds are restarted; one more gives the plugin up.
    """

    intensity: int = 5
    window_s: float = 60.0
    _failed_at_s: list[float] = field(default_factory=list)

    def failed(self, now_s: float, jitter: float) -> float | None:
        """Note a failure at `now_s` (monotonic); return the delay before a restart in seconds, or None to give up.

        `jitter` is a random number in [0, 1): the delay is between half and the whole of the exponential step.
        """
        self._failed_at_s = [at for at in self._failed_at_s if now_s - at < self.window_s]
        self._failed_at_s.append(now_s)
        failures = len(self._failed_at_s)
        if failures > self.intensity:
            return None
        return backoff_s(failures, jitter)


def backoff_s(
    attempt: int, jitter: float = 1.0, max_s: float = BACKOFF_MAX_S, first_s: float = BACKOFF_FIRST_S
) -> float:
    """The delay in seconds before attempt number `attempt` (from 1). It doubles from `first_s` up to `max_s`.

    A random `jitter` from 0 to 1 keeps several callers apart: 0 halves the delay, and 1 leaves it whole.
    """
    step = min(max_s, first_s * 2.0 ** min(attempt - 1, 30))
    return step * (0.5 + jitter / 2)
