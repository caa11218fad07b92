"""aiosmtpd's server, which here closes its connections when it stops.

The original leaves a TLS connection to the garbage collector, whose warning then fails some later test.
"""

import asyncio

from aiosmtpd import controller, smtp

_TURNS_TO_SETTLE = 10


class Controller(controller.Controller):
    def start(self):
        self._transports = []
        super().start()

    def factory(self):
        transports = self._transports

        class Connection(smtp.SMTP):
            def connection_made(self, transport):
                if self.transport is None:  # STARTTLS makes a second call.
                    transports.append(transport)
                super().connection_made(transport)

        return Connection(self.handler, **self.SMTP_kwargs)

    def stop(self):
        asyncio.run_coroutine_threadsafe(self._disconnect(), self.loop).result(self.ready_timeout)
        super().stop()

    async def _disconnect(self):
        for listener in self.server.sockets:
            self.loop.remove_reader(listener.fileno())
        # asyncio needs several turns to finish accepting a connection, and several to close it.
        for _ in range(_TURNS_TO_SETTLE):
            while self._transports:
                self._transports.pop().abort()
            await asyncio.sleep(0)
