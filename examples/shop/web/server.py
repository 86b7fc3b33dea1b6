"""The shop's web server. It confirms an order only after PostgreSQL has committed it."""

import asyncio
import json
import os

import asyncpg
from aiohttp import web

import database
from news import News

ITEM_LENGTH_MAX = 200
PAGE_LENGTH = 1000


async def page(_request):
    return web.FileResponse("index.html")


async def health(_request):
    """Does not ask the database, since a restart of the server would not bring that back."""
    return web.json_response({"version": os.environ["SHOP_VERSION"]})


async def place_order(request):
    item = (await request.post()).get("item")
    if not isinstance(item, str) or not item.isprintable() or not 0 < len(item) <= ITEM_LENGTH_MAX:
        raise web.HTTPBadRequest(text=f"item must be a line of 1 to {ITEM_LENGTH_MAX} characters\n")
    [order] = await query(request, "INSERT INTO orders (item) VALUES ($1) RETURNING id, item", item)
    request.app["news"].announce(json.dumps(order))
    return web.json_response(order, status=201)


async def list_orders(request):
    after = request.query.get("after", "0")
    if not after.isdecimal() or len(after) > 18:
        raise web.HTTPBadRequest(text="after must be the id of an order\n")
    sql = "SELECT id, item FROM orders WHERE id > $1 ORDER BY id LIMIT $2"
    return web.json_response(await query(request, sql, int(after), PAGE_LENGTH))


async def query(request, sql, *values):
    try:
        async with request.app["pool"].acquire(timeout=database.TIMEOUT_SECONDS) as connection:
            rows = await connection.fetch(sql, *values, timeout=database.TIMEOUT_SECONDS)
    except database.UNAVAILABLE as error:
        print("the database is unavailable:", repr(error))
        raise web.HTTPServiceUnavailable(text="the database is unavailable\n") from error
    return [dict(row) for row in rows]


async def connections(app):
    # The pool connects on demand, so the server also starts while the database is away.
    app["pool"] = await asyncpg.create_pool(min_size=0, max_size=10, **database.settings())
    relay = asyncio.create_task(app["news"].relay())
    yield
    relay.cancel()
    app["pool"].terminate()


async def create_app():
    app = web.Application()
    app["news"] = news = News()
    app.cleanup_ctx.append(connections)
    app.on_shutdown.append(news.close)
    app.router.add_get("/", page)
    app.router.add_get("/health", health)
    app.router.add_get("/orders", list_orders)
    app.router.add_post("/orders", place_order)
    app.router.add_get("/live", news.serve)
    return app


web.run_app(create_app(), port=8000, shutdown_timeout=5)
