from checks import equal, run
from example import URL, call, cli, start

ADMIN = URL.replace("//", "//default:admin-password@")


def check_accidents():
    equal(call("accidents.js"), [
        "The cache wrote 40 MB without a TTL, and evicted its own keys.",
        "Its value of 5 MB was refused.",
        "It leaked 50 connections, and was stopped at its limit.",
        "Sessions left: 1000 of 1000.",
        "A new worker ran the waiting job: Hello, Ada.",
    ])
    equal(cli("ACL", "LOG", url=ADMIN), "")  # the libraries were denied nothing


def check_without_limits():
    cli("FLUSHALL", url=ADMIN)
    cli("CONFIG", "SET", "database-maxmemory", "", "database-maxmemory-policy", "", "maxmemory", "24mb",
        "maxmemory-policy", "allkeys-lru", url=ADMIN)
    equal(start("accidents.js").wait(), 1)


run(globals())
