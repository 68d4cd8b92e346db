"""Appends to lists in a cluster, as TestClusterOfShards asks. The arguments are a library and some members' ports."""

import sys


def redis_py(ports):
    from redis.cluster import ClusterNode, RedisCluster

    return RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", port) for port in ports]).rpush


def glide(ports):
    from glide_sync import GlideClusterClient, GlideClusterClientConfiguration, NodeAddress

    # By default it waits for a quarter of a second, which a busy test machine may need for any command.
    configuration = GlideClusterClientConfiguration([NodeAddress("127.0.0.1", port) for port in ports], request_timeout=5000)
    client = GlideClusterClient.create(configuration)
    return lambda key, token: client.rpush(key, [token])


append = {"redis-py": redis_py, "GLIDE": glide}[sys.argv[1]]([int(port) for port in sys.argv[2:]])
for line in sys.stdin:
    try:
        append(*line.split())
        answer = "ok"
    except Exception as error:
        answer = repr(error)
    print("answer", answer, flush=True)
