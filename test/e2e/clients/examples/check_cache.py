import os

from checks import ask, equal, run
from example import call, cli, output, start

QUERY = "Querying the database..."
os.environ["REDIS_URL"] += "?socket_timeout=60&socket_connect_timeout=60"  # a stall must not look like an outage


def check_hit():
    call("catalog.py", "teapot", "--set-price", "24")
    for name, answer in {"teapot": "teapot: 24 EUR", "unicorn": "No such product."}.items():
        equal(call("catalog.py", name), [QUERY, answer])
        equal(call("catalog.py", name), [answer])
        assert 0 < int(cli("TTL", f"product:{name}")) <= 330


def check_stampede():
    call("catalog.py", "cup", "--set-price", "5")
    readers = [start("catalog.py", "cup") for _ in range(5)]
    equal(sorted(line for reader in readers for line in output(reader)), [QUERY] + ["cup: 5 EUR"] * 5)


def check_invalidation():
    """The price changes after a reader has fetched the old one, but before the reader has cached it."""
    import catalog  # in this process, to be faster than the reader

    catalog.set_price("plate", 8)
    reader = start("catalog.py", "plate")
    equal(reader.stdout.readline().strip(), QUERY)
    catalog.set_price("plate", 9)
    output(reader)
    equal(call("catalog.py", "plate"), [QUERY, "plate: 9 EUR"])


def check_outage():
    ask("kill")
    equal(call("catalog.py", "teapot"), [QUERY, "teapot: 24 EUR"])


run(globals())
