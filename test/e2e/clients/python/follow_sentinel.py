"""redis-py follows failovers. The arguments are the ports of the Sentinels."""

import sys

from redis.sentinel import Sentinel

sentinels = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]], min_other_sentinels=2)
primary = sentinels.master_for("main")
for stage, replicas in ("start", 2), ("planned", 2), ("killed", 1):
    if stage != "start":
        print("ask", stage, flush=True)
        input()
    primary.set(stage, 1)
    assert len(sentinels.discover_slaves("main")) == replicas
    print("ok", stage, flush=True)
