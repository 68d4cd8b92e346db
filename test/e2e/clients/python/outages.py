"""What the programs of TestOutages share: PROGRAM URL FAULT..."""
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import redis

from checks import ask, run, worker

PATIENCE = 25  # seconds, once the server is back

# The workers import the program too, and have arguments of their own.
URL = os.environ.get("OUTAGE_URL") or os.environ.setdefault("OUTAGE_URL", sys.argv[1])

background = ThreadPoolExecutor(16).submit


class Outage(ExitStack):
    """One fault. What is entered into it ends after the checks."""

    def __init__(self, fault):
        super().__init__()
        self.fault = fault

    def start_worker(self, *words):
        process = worker(*words)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def strike(self, meanwhile):
        """Takes the server down and brings it back. Returns the future of meanwhile, which begins in between."""
        ask("down " + self.fault)
        future = background(meanwhile)
        ask("up")
        return future


def through_outages(scenario):
    """Calls scenario with an Outage for each fault, and runs each check_NAME among the names that it returns."""
    for fault in sys.argv[2:]:
        ask("prepare")
        with Outage(fault) as outage:
            run(scenario(outage), prefix=fault + "/")
    os._exit(0)  # a call in the background may wait for ever


def succeeds(call):
    """Reports whether call returns, as it may not on a connection from before the fault."""
    try:
        call()
    except Exception:
        return False
    return True


def no_error_reply(future):
    """Expects a call to succeed or to lose its connection. Applications retry after nothing else."""
    error = future.exception(PATIENCE)
    if error and not isinstance(error, (redis.ConnectionError, redis.TimeoutError, OSError)):
        raise error
