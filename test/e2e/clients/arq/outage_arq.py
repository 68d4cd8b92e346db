"""arq in TestOutages. Nobody starts its idle worker again. doc.go names the checks."""
import asyncio
from threading import Thread

from arq import create_pool
from arq.connections import RedisSettings
from redis.asyncio.retry import Retry
from redis.backoff import ConstantBackoff
from redis.exceptions import ConnectionError

from checks import equal, within
from outages import PATIENCE, URL, no_error_reply, succeeds, through_outages

# Without retries, arq's worker ends with any connection.
settings = RedisSettings.from_dsn(URL + "/3")
settings.retry, settings.retry_on_error = Retry(ConstantBackoff(0.25), 100), [ConnectionError, OSError]


async def add(_, x, y):
    return x + y


class WorkerSettings:
    functions = [add]
    redis_settings = settings
    poll_delay = 0.1


def wait(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result(150)


def scenario(outage):
    pool = wait(create_pool(settings))
    outage.callback(lambda: wait(pool.aclose()))
    worker = outage.start_worker("-m", "arq", "outage_arq.WorkerSettings")
    equal(wait(wait(pool.enqueue_job("add", 1, 1)).result(poll_delay=0.1)), 2)

    enqueued = outage.strike(lambda: wait(pool.enqueue_job("add", 1, 2)))

    def check_errors():
        no_error_reply(enqueued)

    def check_after():
        within("a connection", lambda: succeeds(lambda: wait(pool.ping())))
        equal(wait(pool.enqueue_job("add", 2, 3)) is None, False)

    def check_worker():
        job = wait(pool.enqueue_job("add", 3, 4))
        within("the job", lambda: worker.poll() is not None or wait(job.result_info()), PATIENCE)
        equal(worker.poll(), None)

    return locals()


if __name__ == "__main__":
    loop = asyncio.new_event_loop()
    Thread(target=loop.run_forever, daemon=True).start()
    through_outages(scenario)
