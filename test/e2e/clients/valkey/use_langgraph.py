"""The LangGraph store of AWS. It renames valkey-py's connection, and falls back to matching words if a query fails."""
from langgraph_checkpoint_aws import ValkeyStore
from valkey import Valkey

from checks import equal, run
from fruit import FRUIT, HOST, NEAR_APPLE, PORT

NAMESPACE = ("shop", "ann-lee")


def embed(texts):
    vectors = {f["text"]: f["v"] for f in FRUIT}
    return [vectors.get(text, NEAR_APPLE) for text in texts]


store = ValkeyStore(Valkey(HOST, PORT), index={"collection_name": "fruit", "dims": 2, "embed": embed, "fields": ["text"]})


def check_ingest():
    store.setup()
    for f in FRUIT:
        store.put(NAMESPACE, f["name"], {"text": f["text"]})
    equal(store.get(NAMESPACE, "lime").value, {"text": FRUIT[2]["text"]})


def check_nearest():
    equal([item.key for item in store.search(NAMESPACE, query="green", limit=2)], ["apple", "cherry"])


run(globals())
