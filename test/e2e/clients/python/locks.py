"""Locks of several processes: locks.py redis-py|pottery URL

redis-py's Lock is one key of one server. Pottery's Redlock holds the majority of
several masters; here they are three databases. The checks are those of doc.go.
"""
import sys
import threading

import pottery
from redis import Redis
from redis.exceptions import AuthenticationError, OutOfMemoryError, RedisError

from checks import ask, equal, raises, run

KIND, URL = sys.argv[1:]


def masters(url):
    return [Redis.from_url(f"{url}/{db}") for db in range(3)]


def lock(name, seconds, clients=masters(URL)):
    if KIND == "redis-py":
        return clients[0].lock(name, timeout=seconds)
    return pottery.Redlock(key=name, masters=set(clients), auto_release_time=seconds, raise_on_redis_errors=True)


def refused(kind, stranger):
    """Expects an error of kind; Pottery's own error carries one for each master."""
    errors = []
    try:
        stranger.acquire(blocking=False)
    except RedisError as e:
        errors = [e]
    except pottery.QuorumIsImpossible as e:
        errors = e.redis_errors
    equal({type(e) for e in errors}, {kind})


def check_password():
    refused(AuthenticationError, lock("a", 10, masters(URL.replace(":secret@", ""))))


def check_locks():
    first, second = lock("a", 10), lock("a", 10)
    equal(first.acquire(blocking=False), True)
    equal(second.acquire(blocking=False), False)
    raises(Exception, "", second.release)
    first.release()
    equal(second.acquire(blocking=False), True)
    second.release()


def check_expiry():
    first, second = lock("a", 0.2), lock("a", 10)
    equal(first.acquire(), True)
    equal(second.acquire(), True)  # waits
    raises(Exception, "", first.release)
    second.release()


def check_exclusion():
    counter = 0

    def work():
        nonlocal counter
        for _ in range(10):
            with lock("counter", 10):
                seen = counter
                threading.Event().wait(0.001)
                counter = seen + 1

    threads = [threading.Thread(target=work) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    equal(counter, 40)


def check_cut():
    held = lock("a", 60)
    held.acquire()
    ask("cut")
    equal(lock("a", 10).acquire(blocking=False), False)
    held.release()


def check_restart():
    held = lock("a", 60)
    held.acquire()
    ask("restart")
    equal(lock("a", 10).acquire(blocking=False), False)
    held.release()


def check_full():
    ask("full")
    refused(OutOfMemoryError, lock("a", 10))
    ask("room")
    with lock("a", 10):
        pass


run(globals())
