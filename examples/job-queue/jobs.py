"""A job queue on a stream. Each job compresses one file."""
import argparse
import gzip
import os
import socket
from pathlib import Path

import redis

STREAM = "jobs"
FAILED = "jobs:failed"
GROUP = "workers"
WORKER = f"{socket.gethostname()}-{os.getpid()}"
MAX_ATTEMPTS = 3

client = redis.from_url(os.environ.get("REDIS_URL", "redis://localhost:6393"), decode_responses=True)


def add(path):
    client.xadd(STREAM, {"path": path})


def compress(path):
    """Does one job. Repeating it only writes the same file again."""
    Path(f"{path}.gz").write_bytes(gzip.compress(Path(path).read_bytes(), mtime=0))
    print(f"Compressed {path}")


def create_group():
    try:
        client.xgroup_create(STREAM, GROUP, id="0", mkstream=True)
    except redis.ResponseError as error:
        if "BUSYGROUP" not in str(error):  # BUSYGROUP means that the group already exists
            raise


def next_jobs(retry_ms):
    """Yields (ID, job, attempt) for at most one overdue job and one new job."""
    for overdue in client.xpending_range(STREAM, GROUP, "-", "+", count=1, idle=retry_ms):
        for job_id, job in client.xclaim(STREAM, GROUP, WORKER, retry_ms, [overdue["message_id"]]):
            yield job_id, job, overdue["times_delivered"] + 1
    for _, entries in client.xreadgroup(GROUP, WORKER, {STREAM: ">"}, count=1, block=1000):
        for job_id, job in entries:
            yield job_id, job, 1


def handle(job_id, job, attempt):
    transaction = client.pipeline()
    if attempt > MAX_ATTEMPTS:
        print(f"Giving up on {job['path']}")
        transaction.xadd(FAILED, job)
    else:
        try:
            compress(job["path"])
        except Exception as error:
            print(f"Attempt {attempt} failed: {error}")
            return  # the job stays pending and will be retried
    transaction.xack(STREAM, GROUP, job_id).xdel(STREAM, job_id).execute()


def work(retry_ms, until_empty):
    create_group()
    while not until_empty or client.xlen(STREAM) > 0:
        for job_id, job, attempt in next_jobs(retry_ms):
            handle(job_id, job, attempt)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    actions = parser.add_subparsers(dest="action", required=True)
    actions.add_parser("add", help="add a job for each file").add_argument("paths", nargs="+")
    worker = actions.add_parser("work", help="run a worker")
    worker.add_argument("--retry-after", type=int, default=60, metavar="SECONDS", help="must exceed the slowest job")
    worker.add_argument("--until-empty", action="store_true", help="exit when no jobs are left")
    args = parser.parse_args()

    if args.action == "add":
        for path in args.paths:
            add(path)
    else:
        work(args.retry_after * 1000, args.until_empty)


if __name__ == "__main__":
    main()
