"""langchain-redis: the vector store, the semantic cache and the chat history."""
from langchain_core.embeddings import Embeddings
from langchain_core.outputs import Generation
from langchain_redis import RedisChatMessageHistory, RedisSemanticCache, RedisVectorStore
from redisvl.query.filter import Num, Tag, Text

from checks import equal, run
from notes import ANN, DOG, NOTES, URL, same_after_restart, vector


class Model(Embeddings):
    def embed_query(self, text):
        return vector(text)

    def embed_documents(self, texts):
        return [vector(text) for text in texts]


FIELDS = {"name": "tag", "owner": "tag", "year": "numeric"}
store = RedisVectorStore(Model(), index_name="notes", redis_url=URL, metadata_schema=[{"name": n, "type": t} for n, t in FIELDS.items()])
history = RedisChatMessageHistory("session-1", redis_url=URL)


def names(documents):
    return [document.metadata["name"] for document in documents]


def check_ingest():
    store.add_texts([n["text"] for n in NOTES], [{f: n[f] for f in FIELDS} for n in NOTES], keys=[n["name"] for n in NOTES])
    equal(len(store.similarity_search(DOG, k=20)), len(NOTES))


def check_filter():
    equal(names(store.similarity_search(DOG, filter=(Tag("owner") == ANN) & (Num("year") > 2019))), ["puppy", "train"])


def check_nearest():
    equal(names(store.as_retriever(search_kwargs={"k": 1}).invoke(DOG)), ["puppy"])
    equal(names(store.max_marginal_relevance_search(DOG, k=2))[0], "puppy")


def check_hybrid():
    equal(names(store.similarity_search(DOG, filter=Text("text") % "sofa|bank")), ["kitten", "shares"])


def check_cache():
    cache = RedisSemanticCache(Model(), redis_url=URL, distance_threshold=0.3)
    cache.update("How high is Mount Everest?", "model", [Generation(text="8849 m")])
    equal(cache.lookup("What is the height of Mount Everest?", "model")[0].text, "8849 m")
    equal(cache.lookup(DOG, "model"), None)


def check_history():
    history.add_user_message("Hello")
    history.add_ai_message("Good morning")
    equal([message.content for message in history.messages], ["Hello", "Good morning"])
    equal(len(history.search_messages("morning")), 1)


def check_restart():
    same_after_restart(lambda: store.similarity_search_with_score(DOG), lambda: history.messages)


def check_delete():
    store.delete(["puppy"])
    equal(names(store.similarity_search(DOG, k=1)), ["kitten"])
    history.clear()
    equal(history.messages, [])


run(globals())
