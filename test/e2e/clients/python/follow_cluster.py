"""redis-py follows a changing cluster. The arguments are a node's port and the stages."""

import sys

from redis.cluster import RedisCluster

cluster = RedisCluster("127.0.0.1", int(sys.argv[1]))
keys = [f"key:{i}" for i in range(100)]
for count, stage in enumerate(sys.argv[2:], 1):
    print("ask", stage, flush=True)
    input()
    pipeline = cluster.pipeline()
    for key in keys:
        assert cluster.incr(key) == count
        pipeline.get(key)
    assert [int(value) for value in pipeline.execute()] == [count] * len(keys)
    assert int(cluster.eval("return redis.call('GET', KEYS[1])", 1, keys[0])) == count
    assert sorted(key.decode() for key in cluster.scan_iter()) == sorted(keys)
    assert cluster.spublish("news", stage) == 0
    print("ok", stage, flush=True)
