"""Applies the files in migrations/ that the database has not had yet. It is safe to run twice, also at once."""

import asyncio
from pathlib import Path

import asyncpg

import database


async def migrate():
    connection = await asyncpg.connect(**database.settings())
    async with connection.transaction():
        await connection.execute("SELECT pg_advisory_xact_lock(1)")
        await connection.execute("CREATE TABLE IF NOT EXISTS migrations (name text PRIMARY KEY)")
        applied = {row["name"] for row in await connection.fetch("SELECT name FROM migrations")}
        for file in sorted(Path("migrations").glob("*.sql")):
            if file.name not in applied:
                print("applying", file.name)
                await connection.execute(file.read_text(encoding="utf-8-sig"))
                await connection.execute("INSERT INTO migrations VALUES ($1)", file.name)
    await connection.close()
    print("the database is up to date")


asyncio.run(migrate())
