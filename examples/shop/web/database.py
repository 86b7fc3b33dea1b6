"""How the server and the migration reach PostgreSQL."""

from pathlib import Path

import asyncpg

TIMEOUT_SECONDS = 5

# What a query raises while the database is away.
UNAVAILABLE = (OSError, asyncpg.PostgresError, asyncpg.InterfaceError)


def settings():
    return {
        "host": "db",
        "user": "shop",
        "database": "shop",
        "password": Path("/run/secrets/db_password").read_text().strip(),
        "timeout": TIMEOUT_SECONDS,
    }
