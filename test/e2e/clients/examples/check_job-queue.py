import gzip
import os
from pathlib import Path

from checks import equal, run, within
from example import call, crash_server, output, start
from jobs import client

RETRYING_WORKER = ["jobs.py", "work", "--until-empty", "--retry-after", "1"]


def pending():
    return client.xpending("jobs", "workers")["pending"]


def check_workers():
    """Jobs survive a server crash, and three workers do each of them once."""
    names = [f"file{i:02}" for i in range(100)]
    for name in names:
        Path(name).write_text(name)
    call("jobs.py", "add", *names)
    crash_server()
    workers = [start("jobs.py", "work", "--until-empty") for _ in range(3)]
    equal(sorted(line for worker in workers for line in output(worker)), [f"Compressed {name}" for name in names])
    equal([gzip.open(f"{name}.gz", "rt").read() for name in names], names)
    equal(pending(), 0)


def check_crash():
    os.mkfifo("slow")  # reading it blocks the worker in the middle of the job
    call("jobs.py", "add", "slow")
    worker = start("jobs.py", "work")
    within("the worker takes the job", pending)
    worker.kill()
    worker.wait()
    os.replace("file00", "slow")
    equal(call(*RETRYING_WORKER), ["Compressed slow"])


def check_failure():
    call("jobs.py", "add", "missing")
    equal([line.split()[0] for line in call(*RETRYING_WORKER)], ["Attempt"] * 3 + ["Giving"])
    equal([job for _, job in client.xrange("jobs:failed")], [{"path": "missing"}])
    equal(pending(), 0)


run(globals())
