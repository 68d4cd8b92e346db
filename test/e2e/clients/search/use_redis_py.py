"""redis-py's own commands for JSON and search."""
import redis
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest
from redis.commands.search.field import NumericField, TagField, TextField, VectorField
from redis.commands.search.hybrid_query import HybridQuery, HybridSearchQuery, HybridVsimQuery
from redis.commands.search.index_definition import IndexDefinition, IndexType
from redis.commands.search.query import Query

from checks import equal, run
from embedding import DIMENSIONS, embed
from notes import ANN, DOG, NOTES, URL, same_after_restart, vector

client = redis.from_url(URL, decode_responses=True)
index = client.ft("notes")


def nearest(condition="*"):
    query = Query(f"({condition})=>[KNN 2 @v $v AS distance]").sort_by("distance").return_fields("distance")
    return [(doc.id, doc.distance) for doc in index.search(query, {"v": embed(DOG).tobytes()}).docs]


def owned():
    query = Query("@owner:{$owner} @year:[2020 +inf]").sort_by("year", asc=False)
    return [doc.id for doc in index.search(query, {"owner": ANN}).docs]


def check_ingest():
    fields = [
        TextField("$.text", as_name="text"),
        TagField("$.owner", as_name="owner"),
        NumericField("$.year", as_name="year"),
        VectorField("$.v", "HNSW", {"TYPE": "FLOAT32", "DIM": DIMENSIONS, "DISTANCE_METRIC": "COSINE"}, as_name="v"),
    ]
    index.create_index(fields, definition=IndexDefinition(prefix=["note:"], index_type=IndexType.JSON))
    for note in NOTES:
        client.json().set(f"note:{note['name']}", "$", note | {"v": vector(note["text"])})
    equal(int(index.info()["num_docs"]), len(NOTES))
    equal(client.json().get("note:soup", "$.year"), [2020])


def check_filter():
    equal(owned(), ["note:train", "note:puppy"])
    equal([doc.id for doc in index.search("barking").docs], ["note:puppy"])


def check_nearest():
    equal(nearest()[0][0], "note:puppy")


def check_hybrid():
    equal(nearest("@text:(sofa|bank|soup)")[0][0], "note:kitten")


def check_fusion():
    query = HybridQuery(HybridSearchQuery("sofa"), HybridVsimQuery("@v", "$v"))
    found = redis.from_url(URL).ft("notes").hybrid_search(query, params_substitution={"v": embed(DOG).tobytes()})
    equal([row["__key"] for row in found.results[:2]], [b"note:kitten", b"note:puppy"])


def check_aggregate():
    request = AggregateRequest("*").group_by("@owner", reducers.max("@year").alias("last")).sort_by("@last")
    first = index.aggregate(request.cursor(count=1))
    equal(first.rows + index.aggregate(first.cursor).rows, [["owner", ANN, "last", "2023"], ["owner", "bob", "last", "2024"]])


def check_restart():
    same_after_restart(nearest, owned)


run(globals())
