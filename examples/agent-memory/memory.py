"""Long-term memory for an agent: it stores facts about each user, and recalls them by meaning."""
import argparse
import hashlib
import os
import sys

import redis
from redis.commands.search.field import TagField, VectorField
from redis.commands.search.index_definition import IndexDefinition
from redis.commands.search.query import Query

from embedding import DIMENSIONS, embed


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()[:32]


class Memory:
    """The facts of one user. Each is a hash, and one index covers those of all users."""

    def __init__(self, client, user):
        self.client, self.index = client, client.ft("memories")
        self.user = digest(user)  # tags would ignore the case of a name, and split it at commas
        vector = {"TYPE": "FLOAT32", "DIM": DIMENSIONS, "DISTANCE_METRIC": "COSINE"}
        try:
            fields = [TagField("user"), VectorField("embedding", "HNSW", vector)]
            self.index.create_index(fields, definition=IndexDefinition(prefix=["memory:"]))
        except redis.ResponseError as error:
            if "already exists" not in str(error):
                raise

    def key(self, fact):
        return f"memory:{self.user}:{digest(fact)}"

    def remember(self, fact, seconds=None):
        """Stores a fact for so many seconds, or for good."""
        key = self.key(fact)
        with self.client.pipeline() as transaction:
            transaction.hset(key, mapping={"user": self.user, "fact": fact, "embedding": embed(fact).tobytes()})
            if seconds:
                transaction.expire(key, seconds)
            else:
                transaction.persist(key)
            transaction.execute()

    def recall(self, question, count=3):
        """Returns pairs of a fact and its similarity to the question, the most similar first."""
        query = Query("@user:{$user}=>[KNN $count @embedding $question AS distance]")
        query.return_fields("fact", "distance").sort_by("distance").paging(0, count)
        found = self.index.search(query, {"user": self.user, "count": count, "question": embed(question).tobytes()})
        return [(doc.fact, 1 - float(doc.distance)) for doc in found.docs]

    def forget(self, fact):
        """Reports whether the fact was known."""
        return self.client.delete(self.key(fact)) == 1


def demo(memory):
    for fact in [
        "I am allergic to peanuts.",
        "My daughter starts school in September.",
        "I always book a window seat on flights.",
        "We write our backend in Go.",
    ]:
        memory.remember(fact)
    for question in ["Which food should I avoid?", "Plan my trip by plane.", "Do I have children?"]:
        [(fact, _)] = memory.recall(question, 1)
        print(f"{question}\n  -> {fact}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["demo", "remember", "recall", "forget"])
    parser.add_argument("text", nargs="?")
    parser.add_argument("--url", default=os.environ.get("REDIS_URL", "redis://localhost:6398"))
    parser.add_argument("--user", default="ada")
    parser.add_argument("--seconds", type=int, help="how long to remember")
    args = parser.parse_args()
    if args.action != "demo" and not args.text:
        parser.error(f"{args.action} needs a text")

    memory = Memory(redis.from_url(args.url, protocol=2), args.user)
    if args.action == "demo":
        demo(memory)
    elif args.action == "remember":
        memory.remember(args.text, args.seconds)
    elif args.action == "recall":
        for fact, similarity in memory.recall(args.text):
            print(f"{similarity:5.2f}  {fact}")
    elif not memory.forget(args.text):
        sys.exit("There is no such fact.")


if __name__ == "__main__":
    try:
        main()
    except redis.ConnectionError as error:
        sys.exit(f"{error}\nIs the server running? README.md shows how to start it.")
