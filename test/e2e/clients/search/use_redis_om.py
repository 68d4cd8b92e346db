"""redis-om: models on JSON and on hashes."""
import redis
from redis_om import Field, HashModel, JsonModel, KNNExpression, SchemaDetector, VectorFieldOptions

from checks import equal, run
from embedding import DIMENSIONS, embed
from notes import ANN, DOG, NOTES, URL, same_after_restart, vector

client = redis.from_url(URL, decode_responses=True)
FLAT = VectorFieldOptions.flat(VectorFieldOptions.TYPE.FLOAT32, DIMENSIONS, VectorFieldOptions.DISTANCE_METRIC.COSINE)


class Note(JsonModel, index=True):
    name: str = Field(index=True)
    owner: str = Field(index=True)
    year: int = Field(index=True, sortable=True)
    text: str = Field(index=True, full_text_search=True)
    v: list[float] = Field([], vector_options=FLAT)
    distance: float | None = Field(None, index=False)

    class Meta:
        database = client


class Card(HashModel, index=True):
    name: str = Field(index=True)
    owner: str = Field(index=True)
    year: int = Field(index=True, sortable=True)
    text: str = Field(index=True, full_text_search=True)

    class Meta:
        database = client


def names(query):
    return [model.name for model in query.all()]


def nearest(*conditions):
    return names(Note.find(*conditions, knn=KNNExpression(2, Note.v, Note.distance, embed(DOG).tobytes())))


def check_ingest():
    SchemaDetector(conn=client).run()
    for note in NOTES:
        Note(**note, v=vector(note["text"])).save()
        Card(**note).save()
    equal((Note.find().count(), Card.find().count()), (len(NOTES), len(NOTES)))


def check_filter():
    for model in [Note, Card]:
        equal(names(model.find((model.owner == ANN) & (model.year > 2019)).sort_by("-year")), ["train", "puppy"])
        equal(names(model.find(~(model.owner == ANN) & (model.name << ["soup", "bread"]))), ["soup"])
        equal(names(model.find(model.text % "barking")), ["puppy"])


def check_nearest():
    equal(nearest()[0], "puppy")


def check_hybrid():
    equal(nearest(Note.text % "sofa"), ["kitten"])


def check_restart():
    same_after_restart(nearest, lambda: names(Card.find().sort_by("year")))


def check_delete():
    Note.find(Note.owner == ANN).delete()
    equal(nearest()[0], "kitten")


run(globals())
