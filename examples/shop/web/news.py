"""Tells every browser of each new order. Redis carries the news between the replicas of the server."""

import asyncio
import socket

import redis.asyncio as redis
from aiohttp import web

CHANNEL = "orders"
UNAVAILABLE = (OSError, redis.RedisError)

# A node that loses power closes no connection. With these options, that is noticed after five seconds.
KEEPALIVE = {
    socket.TCP_KEEPIDLE: 2,
    socket.TCP_KEEPINTVL: 1,
    socket.TCP_USER_TIMEOUT: 5000,
}


class News:
    def __init__(self):
        self.redis = redis.Redis(
            host="redis",
            decode_responses=True,
            socket_connect_timeout=2,
            socket_keepalive=True,
            socket_keepalive_options=KEEPALIVE,
        )
        self.browsers = set()
        self.sending = set()

    def announce(self, text):
        """Does not wait, because an order is valid whether or not anybody hears of it."""
        self._send(self.redis.publish(CHANNEL, text))

    async def relay(self):
        """Passes the news of all replicas to the browsers of this one, until it is cancelled."""
        while True:
            try:
                async with self.redis.pubsub(ignore_subscribe_messages=True) as channel:
                    await channel.subscribe(CHANNEL)
                    async for message in channel.listen():
                        for browser in self.browsers:
                            self._send(browser.send_str(message["data"]))
            except UNAVAILABLE as error:
                print("Redis is unavailable:", repr(error))
                await asyncio.sleep(1)

    async def serve(self, request):
        browser = web.WebSocketResponse(heartbeat=20)
        await browser.prepare(request)
        self.browsers.add(browser)
        try:
            async for _ in browser:
                pass
        finally:
            self.browsers.discard(browser)
        return browser

    async def close(self, _app):
        """The browsers connect again, and reach another replica."""
        await asyncio.gather(*(browser.close() for browser in self.browsers))

    def _send(self, sending):
        async def attempt():
            try:
                await sending
            except UNAVAILABLE:
                pass

        # The event loop keeps only weak references to its tasks.
        task = asyncio.create_task(attempt())
        self.sending.add(task)
        task.add_done_callback(self.sending.discard)
