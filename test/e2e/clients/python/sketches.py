"""redis-py's interface for sketches: sketches.py URL PROTOCOL"""
import sys

import redis

from checks import equal, raises, run

client = redis.Redis.from_url(sys.argv[1], protocol=int(sys.argv[2]), decode_responses=True)


def check_bloom():
    bf = client.bf()
    equal(bf.create("b", 0.001, 50, expansion=4), True)
    equal(bf.madd("b", "x", "y", "x"), [1, 1, 0])
    cursor = 0
    while (chunk := bf.scandump("b", cursor))[0]:
        cursor = chunk[0]
        bf.loadchunk("copy", *chunk)
    equal(bf.mexists("copy", "y", "z"), [1, 0])
    equal(bf.card("copy"), 2)
    equal(bf.insert("fixed", ["x"], capacity=1, error=0.01, noScale=True), [1])
    raises(redis.ResponseError, "is full", lambda: bf.add("fixed", "y"))


def check_cuckoo():
    cf = client.cf()
    equal(cf.create("c", 64, expansion=2, bucket_size=4, max_iterations=9), True)
    equal(cf.insert("c", ["x", "x"], nocreate=True), [1, 1])
    equal(cf.insertnx("c", ["x", "y"]), [0, 1])
    equal((cf.delete("c", "x"), cf.count("c", "x")), (1, 1))


def check_counts():
    cms = client.cms()
    cms.initbyprob("day", 0.01, 0.01)
    cms.initbydim("week", 200, 7)
    equal(cms.incrby("day", ["x", "y"], [3, 4]), [3, 4])
    cms.merge("week", 1, ["day"], [7])
    equal(cms.query("week", "x", "y", "z"), [21, 28, 0])


def check_top():
    top = client.topk()
    top.reserve("t", 2, 1000, 5, 0.9)
    equal(top.incrby("t", ["x", "y", "z"], [5, 2, 9]), [None, None, "y"])
    equal(top.list("t", withcount=True), ["z", 9, "x", 5])


def check_digest():
    digest = client.tdigest()
    digest.create("d", 200)
    digest.add("d", [12, 15, 11, 240, 13])
    digest.merge("all", 1, "d", compression=50, override=True)
    equal(digest.quantile("all", 0.5, 1), [13, 240])
    equal(digest.rank("all", 0, 15), [-1, 3])


run(globals())
