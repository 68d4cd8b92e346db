"""Copies lost keys from a restored backup to the live server. It never overwrites a key."""
import argparse
import os

import redis

live = redis.from_url(os.environ.get("REDIS_URL", "redis://localhost:6396"))
backup = redis.from_url(os.environ.get("BACKUP_URL", "redis://localhost:6397"))


def recover(key):
    """Copies a key with its expiry time, and reports whether it did."""
    value, expires_at = backup.pipeline().dump(key).pexpiretime(key).execute()
    if value is None:  # the key has just expired
        return False
    try:
        live.restore(key, max(expires_at, 0), value, absttl=True)  # 0 means no expiry
    except redis.ResponseError as error:
        if "BUSYKEY" in str(error):  # the live server has this key
            return False
        raise
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pattern", help="the keys to recover, such as 'order:*'")
    args = parser.parse_args()

    count = sum(recover(key) for key in backup.scan_iter(args.pattern, count=1000))
    print(f"Keys recovered: {count}")


if __name__ == "__main__":
    main()
