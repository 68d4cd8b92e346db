"""RQ with its queue in the server: rq_jobs.py URL

The jobs below run in a worker process of RQ's own, which imports this file. The
checks are those of doc.go.
"""
import sys
from datetime import timedelta
from threading import Thread

from redis import Redis
from redis.exceptions import AuthenticationError, OutOfMemoryError
from rq import Queue, Retry, get_current_job
from rq.job import Job

from checks import ask, equal, raises, run, within, worker

TIMEOUT = 40  # seconds, for a job and all that may delay it


def add(x, y):
    return x + y


def third_time():
    """Fails twice."""
    if get_current_job().connection.incr("tries") < 3:
        raise ValueError("not yet")
    return "done"


def result(job):
    within(f"the end of {job.func_name}", lambda: job.get_status() in ("finished", "failed"), TIMEOUT)
    return job.return_value()


def supervise():
    """RQ's worker ends when a command fails that it doesn't send again, which is a matter of luck."""
    while True:
        code = worker("-m", "rq.cli", "worker", "--with-scheduler", "--quiet", "--url", URL).wait()
        print("a worker has ended with", code, file=sys.stderr, flush=True)


def check_password():
    stranger = Queue(connection=Redis.from_url(URL.replace(":secret@", "")))
    raises(AuthenticationError, "", lambda: stranger.enqueue("rq_jobs.add", 1, 2))


def check_jobs():
    jobs = [queue.enqueue("rq_jobs.add", i, i) for i in range(5)]
    equal([result(job) for job in jobs], [0, 2, 4, 6, 8])
    broken = queue.enqueue("rq_jobs.add", 1, "x")
    equal(result(broken), None)
    equal(broken.id in queue.failed_job_registry, True)


def check_dependent():
    first = queue.enqueue("rq_jobs.add", 1, 1)
    equal(result(queue.enqueue("rq_jobs.add", 2, 2, depends_on=first)), 4)


def check_delayed():
    equal(result(queue.enqueue_in(timedelta(seconds=0.5), "rq_jobs.add", 3, 3)), 6)


def check_retries():
    job = queue.enqueue("rq_jobs.third_time", retry=Retry(max=3))
    within("the third try", lambda: job.get_status() == "finished", TIMEOUT)
    equal(job.return_value(), "done")


def check_cut():
    ask("cut")
    equal(result(queue.enqueue("rq_jobs.add", 4, 4)), 8)


def check_restart():
    before = queue.enqueue("rq_jobs.add", 5, 5)
    equal(result(before), 10)
    ask("restart")
    equal(Job.fetch(before.id, connection=connection).return_value(), 10)
    equal(result(queue.enqueue("rq_jobs.add", 6, 6)), 12)


def check_full():
    ask("full")
    raises(OutOfMemoryError, "", lambda: queue.enqueue("rq_jobs.add", 1, 2))
    ask("room")
    equal(result(queue.enqueue("rq_jobs.add", 7, 7)), 14)


if __name__ == "__main__":
    URL = sys.argv[1]
    connection = Redis.from_url(URL)
    queue = Queue(connection=connection)
    Thread(target=supervise, daemon=True).start()
    run(globals())
