from checks import equal, run
from example import URL, call, cli

BACKUP_URL = f"{URL}/1"  # another database stands in for the restored server
EXPIRY = "4102444800000"


def check_recovery():
    cli("MSET", "order:changed", "old", "unrelated", "old", url=BACKUP_URL)
    cli("HSET", "order:hash", "item", "teapot", url=BACKUP_URL)
    cli("SET", "order:expiring", "old", "PXAT", EXPIRY, url=BACKUP_URL)
    cli("SET", "order:changed", "new")

    equal(call("recover.py", "order:*", BACKUP_URL=BACKUP_URL), ["Keys recovered: 2"])
    equal(cli("GET", "order:changed"), "new")
    equal(cli("HGET", "order:hash", "item"), "teapot")
    equal(cli("TTL", "order:hash"), "-1")
    equal(cli("PEXPIRETIME", "order:expiring"), EXPIRY)
    equal(cli("EXISTS", "unrelated"), "0")


run(globals())
