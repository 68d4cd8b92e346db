"""Celery in TestOutages. Nobody starts its idle worker again. doc.go names the checks."""
from celery import Celery
from redis import Redis

from checks import equal, within
from outages import PATIENCE, URL, succeeds, through_outages

app = Celery("outage_celery", broker=URL, broker_connection_retry_on_startup=True)


@app.task(name="note")
def note(key):
    with Redis.from_url(URL) as connection:
        connection.set(key, 1)


def scenario(outage):
    connection = outage.enter_context(Redis.from_url(URL))
    worker = outage.start_worker("-m", "celery", "--app", "outage_celery", "worker", "--pool", "solo",
                                 "--without-mingle", "--loglevel", "WARNING")
    note.delay("before")
    within("the first task", lambda: connection.exists("before"), 150)
    within("the idle worker", lambda: connection.info("clients")["blocked_clients"] == 1)

    sent = outage.strike(lambda: note.delay("during"))

    def check_during():
        sent.result(PATIENCE)

    def check_after():
        within("a connection", lambda: succeeds(connection.ping))
        note.delay("after")

    def check_worker():
        within("the task", lambda: worker.poll() is not None or connection.exists("after"), PATIENCE)
        equal(worker.poll(), None)

    return locals()


if __name__ == "__main__":
    through_outages(scenario)
