"""langgraph-checkpoint-redis: a graph that waits for a person across a restart, and its store."""
import operator
from typing import Annotated, TypedDict

import redis
from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph
from langgraph.store.redis import RedisStore
from langgraph.types import Command, interrupt

from checks import equal, run
from embedding import DIMENSIONS
from notes import ANN, DOG, NOTES, URL, same_after_restart, vector


class State(TypedDict):
    said: Annotated[list, operator.add]


def recall(state):
    return {"said": found(query=state["said"][-1], limit=1)}


def confirm(_):
    return {"said": [interrupt("Is that the one?")]}


SPACE, THREAD = ("notes", "home"), {"configurable": {"thread_id": "thread-1"}}
saver = RedisSaver(URL)
store = RedisStore(redis.from_url(URL), index={"dims": DIMENSIONS, "embed": lambda texts: [vector(t) for t in texts], "fields": ["text"]})
graph = StateGraph(State).add_sequence([recall, confirm]).add_edge(START, "recall").compile(checkpointer=saver)


def found(**how):
    return [item.key for item in store.search(SPACE, **how)]


def steps():
    return [(state.metadata["step"], state.values) for state in graph.get_state_history(THREAD)]


def check_ingest():
    store.setup()
    for note in NOTES:
        store.put(SPACE, note["name"], note)
    equal(store.list_namespaces(), [SPACE])


def check_lookup():
    equal(store.get(SPACE, "soup").value, NOTES[1])


def check_filter():
    equal(sorted(found(filter={"owner": ANN})), ["bread", "puppy", "train"])


def check_nearest():
    equal(found(query=DOG, limit=1), ["puppy"])


def check_hybrid():
    equal(found(query=DOG, filter={"owner": "bob"})[0], "kitten")


def check_checkpoints():
    saver.setup()
    equal(graph.invoke({"said": [DOG]}, THREAD)["said"], [DOG, "puppy"])
    equal([step for step, _ in steps()], [1, 0, -1])


def check_restart():
    same_after_restart(steps, lambda: found(query=DOG, limit=1))
    equal(graph.invoke(Command(resume="yes"), THREAD)["said"], [DOG, "puppy", "yes"])


def check_delete():
    saver.delete_thread("thread-1")
    equal(steps(), [])
    store.delete(SPACE, "puppy")
    equal(found(query=DOG, limit=1), ["kitten"])


run(globals())
