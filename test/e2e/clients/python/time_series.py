"""redis-py's interface for time series: time_series.py URL"""
import sys

import redis

from checks import equal, raises, run

ts = redis.Redis.from_url(sys.argv[1], protocol=2, decode_responses=True).ts()


def check_samples():
    equal(ts.create("t", retention_msecs=1000, labels={"room": "hall"}, duplicate_policy="max"), True)
    equal(ts.madd([("t", 10, 0.25), ("t", 20, 21.5), ("t", 20, 3)]), [10, 20, 20])
    equal(ts.add("t", 20, 1, on_duplicate="sum"), 20)
    equal(ts.incrby("t", 2, timestamp=30), 30)
    equal(ts.get("t"), (30, 24.5))
    equal(ts.delete("t", 30, 40), 1)
    equal(ts.revrange("t", "-", "+"), [(20, 22.5), (10, 0.25)])
    info = ts.info("t")
    equal((info.total_samples, info.retention_msecs, info.labels), (2, 1000, {"room": "hall"}))
    raises(redis.ResponseError, "already exists", lambda: ts.create("t"))


def check_rules():
    pipe = ts.pipeline().create("raw").create("mean").createrule("raw", "mean", "avg", 10)
    for time in range(10, 25):
        pipe.add("raw", time, time)
    pipe.execute()
    equal(ts.range("mean", "-", "+", latest=True), [(10, 14.5), (20, 22)])
    equal(ts.range("raw", 11, 14, align="-", aggregation_type="sum", bucket_size_msec=2), [(11, 23), (13, 27)])
    equal(ts.deleterule("raw", "mean"), True)


def check_labels():
    for n in 1, 2:
        ts.add(f"cpu{n}", 5, n, labels={"metric": "cpu", "host": f"h{n}"})
    equal(ts.queryindex(["metric=cpu"]), ["cpu1", "cpu2"])
    equal(ts.mget(["host=h2"], select_labels=["metric"]), [{"cpu2": [{"metric": "cpu"}, 5, 2]}])
    equal(ts.mrange("-", "+", ["metric=cpu"], groupby="metric", reduce="sum"), [{"metric=cpu": [{}, [(5, 3)]]}])


run(globals())
