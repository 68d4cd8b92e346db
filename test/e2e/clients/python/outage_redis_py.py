"""redis-py in TestOutages, with the retries that its manual suggests. doc.go names the checks."""
from redis import Redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

from checks import equal, within
from outages import PATIENCE, URL, background, no_error_reply, through_outages

FIELDS = 2000


def scenario(outage):
    def connect(**options):
        return outage.enter_context(Redis.from_url(URL + "/3", socket_timeout=None, **options))

    client, impatient = connect(retry=Retry(ConstantBackoff(0.25), 100)), connect()
    subscription = outage.enter_context(client.pubsub(ignore_subscribe_messages=True))
    subscription.subscribe("news")
    heard = background(lambda: next(subscription.listen()))
    sha = client.script_load("return 1")
    client.hset("hash", mapping={f"field{i}": i for i in range(FIELDS)})
    fields = client.hscan_iter("hash")
    seen = {next(fields) for _ in range(FIELDS // 2)}
    popped = background(client.blpop, "queue")
    within("the blocked client", lambda: client.info("clients")["blocked_clients"] == 1)

    def meanwhile():
        return background(impatient.set, "impatient", 1), background(client.set, "during", 1)

    unretried, retried = outage.strike(meanwhile).result()

    def check_during():
        retried.result(PATIENCE)

    def check_errors():
        no_error_reply(unretried)

    def check_after():
        client.set("after", 1)

    def check_database():
        equal(list(client.info("keyspace")), ["db3"])

    def check_blocked():
        client.rpush("queue", "job")
        equal(popped.result(PATIENCE), (b"queue", b"job"))

    def check_subscriber():
        within("a message", lambda: client.publish("news", "after") is not None and heard.done(), PATIENCE)
        equal(heard.result()["data"], b"after")

    def check_script():
        equal(client.evalsha(sha, 0), 1)

    def check_scan():
        equal(len(seen.union(fields)), FIELDS)

    return locals()


through_outages(scenario)
