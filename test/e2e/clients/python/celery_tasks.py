"""Celery with broker and results in the server: celery_tasks.py URL

The tasks below run in a worker process of Celery's own, which imports this file.
The checks are those of doc.go.
"""
import os
import sys

from celery import Celery, chord, group
from kombu.exceptions import OperationalError

from checks import ask, equal, raises, run, worker

URL = os.environ.setdefault("CELERY_URL", sys.argv[-1])  # the worker's arguments are Celery's
TIMEOUT = 40  # seconds, for a task and all that may delay it

app = Celery("celery_tasks", broker=URL, backend=URL)
app.conf.update(
    broker_connection_retry_on_startup=True,
    broker_transport_options={"retry_policy": {"timeout": 20}},
    result_expires=600,
)


@app.task
def add(x, y):
    return x + y


@app.task
def total(numbers):
    return sum(numbers)


@app.task(bind=True, max_retries=3)
def third_time(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.01)
    return self.request.retries


@app.task
def broken():
    raise ValueError("as it should")


def check_password():
    stranger = Celery(broker=URL.replace(":secret@", ""))
    raises(OperationalError, "Authentication required",
           lambda: stranger.send_task("celery_tasks.add", (1, 2), retry=False))


def check_tasks():
    equal(add.delay(2, 3).get(TIMEOUT), 5)
    equal(group(add.s(i, i) for i in range(20))().get(TIMEOUT), [2 * i for i in range(20)])
    raises(ValueError, "as it should", lambda: broken.delay().get(TIMEOUT))


def check_chord():
    equal(chord(add.s(i, 1) for i in range(10))(total.s()).get(TIMEOUT), 55)


def check_delayed():
    equal(add.apply_async((1, 1), countdown=0.5).get(TIMEOUT), 2)


def check_retries():
    equal(third_time.delay().get(TIMEOUT), 2)


def check_cut():
    ask("cut")
    equal(add.delay(3, 4).get(TIMEOUT), 7)


def check_restart():
    before = add.delay(4, 5)
    equal(before.get(TIMEOUT), 9)
    ask("restart")
    equal(app.AsyncResult(before.id).get(TIMEOUT), 9)
    equal(add.delay(5, 6).get(TIMEOUT), 11)


def check_full():
    ask("full")
    raises(Exception, "used memory > 'maxmemory'", lambda: add.apply_async((1, 2), retry=False))
    ask("room")
    equal(add.delay(6, 7).get(TIMEOUT), 13)


if __name__ == "__main__":
    worker("-m", "celery", "--app", "celery_tasks", "worker", "--concurrency", "2", "--loglevel", "WARNING")
    run(globals())
