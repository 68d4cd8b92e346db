"""RedisVL on hashes or on JSON, as the first argument says."""
import sys

from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import SemanticMessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import SearchIndex
from redisvl.query import AggregateHybridQuery, CountQuery, FilterQuery, HybridQuery, TextQuery, VectorQuery, VectorRangeQuery
from redisvl.query.filter import Num, Tag, Text
from redisvl.utils.vectorize import CustomVectorizer

from checks import equal, run
from embedding import DIMENSIONS, embed
from notes import ANN, DOG, NOTES, URL, same_after_restart, vector

STORAGE = sys.argv[1]
SCHEMA = {
    "index": {"name": "notes", "prefix": "note", "storage_type": STORAGE},
    "fields": [
        {"name": "name", "type": "tag"},
        {"name": "owner", "type": "tag"},
        {"name": "year", "type": "numeric", "attrs": {"sortable": True}},
        {"name": "text", "type": "text"},
        {"name": "v", "type": "vector", "attrs": {"dims": DIMENSIONS, "algorithm": "hnsw", "distance_metric": "cosine"}},
    ],
}
index = SearchIndex.from_dict(SCHEMA, redis_url=URL)
extension = {"redis_url": URL, "vectorizer": CustomVectorizer(lambda text, **_: vector(text))}
mixed = {"text": "sofa", "text_field_name": "text", "vector": vector(DOG), "vector_field_name": "v", "return_fields": ["name"], "stopwords": None}


def names(query):
    return [row["name"] for row in index.query(query)]


def nearest(condition=None):
    return VectorQuery(vector(DOG), "v", ["name"], condition, num_results=2)


def check_ingest():
    index.create()
    encode = vector if STORAGE == "json" else lambda text: embed(text).tobytes()
    index.load([note | {"v": encode(note["text"])} for note in NOTES], id_field="name")
    equal(index.query(CountQuery("*")), len(NOTES))
    equal(SearchIndex.from_existing("notes", redis_url=URL).schema.fields["v"].attrs.dims, DIMENSIONS)


def check_filter():
    equal(names(FilterQuery((Tag("owner") == ANN) & (Num("year") > 2019), ["name"], sort_by="year")), ["puppy", "train"])
    equal(names(FilterQuery((Tag("owner") != ANN) & (Text("text") % "carr*"), ["name"])), ["soup"])
    equal([len(page) for page in index.paginate(FilterQuery("*", ["name"], sort_by="year"), 4)], [4, 2])


def check_nearest():
    equal(names(nearest())[0], "puppy")
    equal(names(nearest(Tag("owner") == "bob"))[0], "kitten")
    equal(names(VectorRangeQuery(vector(DOG), "v", ["name"], distance_threshold=0.7)), ["puppy"])


def check_hybrid():
    equal(names(TextQuery("sleeping sofa", "text", return_fields=["name"], stopwords=None)), ["kitten"])
    equal(names(AggregateHybridQuery(**mixed))[:2], ["kitten", "puppy"])


def check_fusion():
    for method in ["RRF", "LINEAR"]:
        equal(names(HybridQuery(**mixed, combination_method=method, yield_combined_score_as="both"))[:2], ["kitten", "puppy"])
    equal(names(HybridQuery(**mixed, vector_search_method="KNN", filter_expression=Tag("owner") == ANN))[0], "puppy")


def check_cache():
    cache = SemanticCache("answers", distance_threshold=0.3, ttl=3600, **extension)
    cache.store("How high is Mount Everest?", "8849 m")
    equal([hit["response"] for hit in cache.check("What is the height of Mount Everest?")], ["8849 m"])
    equal(cache.check(DOG), [])
    cache.clear()
    equal(cache.check("How high is Mount Everest?"), [])


def check_history():
    history = SemanticMessageHistory("chat", distance_threshold=0.7, **extension)
    for note in NOTES:
        history.add_message({"role": "user", "content": note["text"]})
    equal(history.get_relevant(DOG, top_k=1, as_text=True), [NOTES[2]["text"]])
    equal(history.get_recent(top_k=1, as_text=True), [NOTES[-1]["text"]])


def check_router():
    routes = [Route(name=note["name"], references=[note["text"]], distance_threshold=0.9) for note in NOTES]
    equal(SemanticRouter(name="topics", routes=routes, **extension)(DOG).name, "puppy")


def check_restart():
    same_after_restart(lambda: index.query(nearest()), lambda: index.query(AggregateHybridQuery(**mixed)))


def check_delete():
    equal(index.clear(), len(NOTES))
    index.delete()
    equal(index.exists(), False)


run(globals())
