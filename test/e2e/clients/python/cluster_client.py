"""Answers the requests that cluster_client_test.go describes. The arguments are a library and the ports of the seeds."""

import os
import sys

import glide_sync as glide
from redis.cluster import ClusterNode, RedisCluster


class RedisPy:
    def __init__(self, ports):
        self.client = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", port) for port in ports])
        self.keys = self.client.scan_iter()

    def append(self, key, token):
        self.client.rpush(key, token)

    def configure(self):
        self.client.config_set("maxmemory-samples", "6")
        self.client.acl_setuser("reader")


class Glide:
    def __init__(self, ports):
        seeds = [glide.NodeAddress("127.0.0.1", port) for port in ports]
        # By default it waits for a quarter of a second, which a busy test machine may need for any command.
        self.client = glide.GlideClusterClient.create(glide.GlideClusterClientConfiguration(seeds, request_timeout=5000))
        self.keys = self.scan()

    def append(self, key, token):
        self.client.rpush(key, [token])

    def configure(self):
        self.client.config_set({"maxmemory-samples": "6"})
        self.client.custom_command(["ACL", "SETUSER", "reader"])

    def scan(self):
        cursor = glide.ClusterScanCursor()
        while not cursor.is_finished():
            cursor, keys = self.client.scan(cursor)
            yield from keys


def serve(library, verb, *args):
    if verb == "scan":
        return next(library.keys, b"").decode()
    getattr(library, verb)(*args)
    return ""


# GLIDE's threads log to standard output, where they could split an answer. Their lines go to standard error instead.
answers = os.fdopen(os.dup(1), "w")
os.dup2(2, 1)

connect = {"redis-py": RedisPy, "GLIDE": Glide}[sys.argv[1]]
library = None
print("answer ok", file=answers, flush=True)
for line in sys.stdin:
    try:
        library = library or connect([int(port) for port in sys.argv[2:]])
        answer = "ok " + serve(library, *line.split())
    except Exception as error:
        answer = repr(error)
    print("answer", answer, file=answers, flush=True)
