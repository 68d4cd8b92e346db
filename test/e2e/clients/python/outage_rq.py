"""RQ in TestOutages. Nobody starts its idle worker again. doc.go names the checks."""
from redis import Redis
from rq import Queue

from checks import equal, within
from outages import PATIENCE, URL, no_error_reply, succeeds, through_outages


def scenario(outage):
    connection = outage.enter_context(Redis.from_url(URL))
    queue = Queue(connection=connection)
    worker = outage.start_worker("-m", "rq.cli", "worker", "--quiet", "--url", URL)
    within("the idle worker", lambda: connection.info("clients")["blocked_clients"] == 1, 150)

    enqueued = outage.strike(lambda: queue.enqueue("operator.add", 1, 2))

    def check_during():
        enqueued.result(PATIENCE)

    def check_errors():
        no_error_reply(enqueued)

    def check_after():
        within("a connection", lambda: succeeds(connection.ping))
        queue.enqueue("operator.add", 2, 3)

    def check_worker():
        job = queue.enqueue("operator.add", 3, 4)
        within("the job", lambda: worker.poll() is not None or job.get_status() == "finished", PATIENCE)
        equal(worker.poll(), None)

    return locals()


through_outages(scenario)
