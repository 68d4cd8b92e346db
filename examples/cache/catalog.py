"""A product catalog that keeps prices in SQLite and caches them in Sigrun."""
import argparse
import json
import os
import random
import sqlite3
import sys
import time

import redis

cache = redis.from_url(os.environ.get("REDIS_URL", "redis://localhost:6391"), socket_connect_timeout=1, socket_timeout=1)
database = sqlite3.connect("catalog.db")
database.execute("CREATE TABLE IF NOT EXISTS products (name TEXT PRIMARY KEY, price INTEGER)")


def query_product(name):
    """Returns the product from the database, or None if there is no such product."""
    row = database.execute("SELECT price FROM products WHERE name = ?", [name]).fetchone()
    print("Querying the database...", flush=True)
    time.sleep(1)  # simulates an expensive query
    return {"name": name, "price": row[0]} if row else None


def lock(key):
    return cache.lock(f"lock:{key}", timeout=10, raise_on_release_error=False)


def fill(key, name):
    with lock(key):
        value = cache.get(key)  # another client may have filled it while we waited
        if value is None:
            value = json.dumps(query_product(name))
            cache.set(key, value, ex=random.randint(300, 330))
        return value


def get_product(name):
    key = f"product:{name}"
    try:
        return json.loads(cache.get(key) or fill(key, name))
    except redis.RedisError as error:
        print(f"The cache is unavailable: {error}", file=sys.stderr)
        return query_product(name)


def set_price(name, price):
    with database:  # commits at the end of the block
        database.execute("REPLACE INTO products VALUES (?, ?)", [name, price])
    key = f"product:{name}"
    with lock(key):
        cache.delete(key)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name")
    parser.add_argument("--set-price", type=int, metavar="EUR")
    args = parser.parse_args()

    if args.set_price is not None:
        set_price(args.name, args.set_price)
    elif product := get_product(args.name):
        print(f"{product['name']}: {product['price']} EUR")
    else:
        print("No such product.")


if __name__ == "__main__":
    main()
