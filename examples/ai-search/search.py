"""Searches the help pages of a printer shop by meaning or by keyword."""
import argparse
import json
import os
import re
from pathlib import Path

import redis
from redis.commands.search.field import TextField, VectorField
from redis.commands.search.index_definition import IndexDefinition
from redis.commands.search.query import Query

from embedding import DIMENSIONS, embed

MAX_DISTANCE = 0.7  # a cosine distance; the right cutoff depends on the model and the passages

client = redis.from_url(os.environ.get("REDIS_URL", "redis://localhost:6394"))
index = client.ft("passages")


def create_index():
    vector = {"TYPE": "FLOAT32", "DIM": DIMENSIONS, "DISTANCE_METRIC": "COSINE"}
    fields = [TextField("text"), VectorField("embedding", "HNSW", vector)]
    index.create_index(fields, definition=IndexDefinition(prefix=["passage:"]))


def store(name, text):
    client.hset(f"passage:{name}", mapping={"text": text, "embedding": embed(text).tobytes()})


def load(path):
    try:
        create_index()
    except redis.ResponseError as error:
        if "already exists" not in str(error):
            raise
    passages = json.loads(Path(path).read_text(encoding="utf-8"))
    for name, text in passages.items():
        store(name, text)
    print(f"Stored {len(passages)} passages.")


def ask(question, count):
    query = Query("*=>[KNN $count @embedding $vector AS distance]")
    query.return_fields("text", "distance").sort_by("distance").paging(0, count)
    result = index.search(query, {"count": count, "vector": embed(question).tobytes()})
    return [doc.text for doc in result.docs if float(doc.distance) < MAX_DISTANCE]


def find(keywords, count):
    params = {f"w{i}": word for i, word in enumerate(re.findall(r"\w+", keywords))}
    if not params:
        return []
    placeholders = " ".join(f"${name}" for name in params)
    query = Query(f"@text:({placeholders})").return_fields("text").paging(0, count)
    return [doc.text for doc in index.search(query, params).docs]


def main():
    searches = {"ask": ask, "find": find}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["load", *searches])
    parser.add_argument("input", help="a JSON file to load, a question to ask, or keywords to find")
    parser.add_argument("--count", type=int, default=1, help="the maximum number of passages to print")
    args = parser.parse_args()

    if args.action == "load":
        load(args.input)
    else:
        passages = searches[args.action](args.input, args.count)
        print("\n".join(passages) or "Nothing found.")


if __name__ == "__main__":
    main()
