"""Turns the output of `apt-cache dumpavail` into JSON documents, one package on each line."""

import json
import sys

FEWEST = 10_000  # without its lists, apt knows only the packages that are installed


def fields(stanza):
    """Yields the name and the first line of each field."""
    for line in stanza.splitlines():
        name, separator, value = line.partition(': ')
        if separator and not line.startswith(' '):
            yield name, value


stanzas = sys.stdin.buffer.read().decode().strip().split('\n\n')
if len(stanzas) < FEWEST:
    sys.exit('apt knows too few packages; run `apt-get update`')
for stanza in stanzas:
    print(json.dumps(dict(fields(stanza))))
