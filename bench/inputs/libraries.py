"""libraries.py text|vectors WORDNET DOCUMENTS QUERIES makes a corpus, and searches it with tantivy or FAISS.

It talks to package retrieval in lines of JSON. It first prints the corpus, and then what indexing has cost. After that
it answers each request on its input. All times are microseconds of CPU, for one document or one query.
"""

import base64
import collections
import json
import os
import pathlib
import random
import re
import sys
import time

os.environ['OMP_NUM_THREADS'] = '1'  # the libraries read it when they are imported

import faiss
import numpy
import tantivy
import wordllama

RESULTS = 10  # of each query
LONG_WORD = 6  # letters; shorter words say little, and include the stop words
TIE = 1e-5  # vectors whose similarities differ by less are equally near
LINKS, EF_CONSTRUCTION = 16, 200  # the defaults of FT.CREATE

Definition = collections.namedtuple('Definition', 'text tag')


def read_definitions(wordnet):
    """Returns all of WordNet's definitions in a fixed random order. The tag stands for the subject."""
    definitions = []
    for part in ('noun', 'verb', 'adj', 'adv'):
        for line in pathlib.Path(wordnet, f'data.{part}').read_text(errors='ignore').splitlines():
            if line.startswith(' '):  # the licence
                continue
            synset, _, gloss = line.partition('|')
            words = re.findall('[a-z]+', gloss.lower())
            definitions.append(Definition(' '.join(words), 'c' + synset.split()[1]))
    random.Random(1).shuffle(definitions)
    return definitions


class Text:
    """Queries for words of the definitions that are not indexed."""

    def __init__(self, documents, asked):
        long_words = ([word for word in d.text.split() if len(word) >= LONG_WORD] for d in asked)
        choices = [words for words in long_words if len(words) >= 4]
        chance = random.Random(2)
        self.documents = documents
        self.words = {
            'word': [[chance.choice(words)] for words in choices],
            'any-of-4': [chance.sample(words, 4) for words in choices],
        }

    def corpus(self):
        return {'documents': [{'text': d.text} for d in self.documents], 'words': self.words}

    def build(self):
        self.index = tantivy.Index(tantivy.SchemaBuilder().add_text_field('t', tokenizer_name='en_stem').build())
        writer = self.index.writer(num_threads=1)
        for document in self.documents:
            writer.add_document(tantivy.Document(t=document.text))
        writer.commit()
        self.index.reload()
        self.searcher = self.index.searcher()

    def answer(self, request):
        queries = self.words[request['query']]
        began = time.process_time()
        for words in queries:
            query = self.index.parse_query(' '.join(words), ['t'])
            self.searcher.search(query, RESULTS, count=True)  # FT.SEARCH counts the matches too
        return {'micros': micros_since(began, len(queries))}


class Vectors:
    """Queries for the nearest neighbours of the definitions that are not indexed."""

    def __init__(self, documents, asked):
        model = wordllama.WordLlama.load(cache_dir=pathlib.Path(wordllama.__file__).parent, disable_download=True)
        self.documents = documents
        self.vectors = model.embed([d.text for d in documents], norm=True).astype('<f4')
        self.probes = model.embed([d.text for d in asked], norm=True).astype('<f4')

    def corpus(self):
        tags = [d.tag for d in self.documents]
        [(commonest, _)] = collections.Counter(tags).most_common(1)  # an eighth of the documents have it
        return {
            'documents': [{'tag': tag, 'vector': encode(vector)} for tag, vector in zip(tags, self.vectors)],
            'probes': [encode(probe) for probe in self.probes],
            'tag': commonest,
            'neighbours': {
                'nearest': self.exact_neighbours(numpy.arange(len(tags))),
                'nearest-tagged': self.exact_neighbours(numpy.flatnonzero(numpy.array(tags) == commonest)),
            },
        }

    def exact_neighbours(self, candidates):
        """Returns, for each probe, the nearest candidates and those that tie with the last of them."""
        neighbours = []
        for similarities in self.probes @ self.vectors[candidates].T:
            last = numpy.partition(similarities, -RESULTS)[-RESULTS]
            neighbours.append(candidates[similarities >= last - TIE].tolist())
        return neighbours

    def build(self):
        self.graph = faiss.IndexHNSWFlat(self.vectors.shape[1], LINKS, faiss.METRIC_INNER_PRODUCT)
        self.graph.hnsw.efConstruction = EF_CONSTRUCTION
        self.graph.add(self.vectors)

    def answer(self, request):
        self.graph.hnsw.efSearch = request['ef']
        began = time.process_time()
        _, found = self.graph.search(self.probes, RESULTS)
        return {'micros': micros_since(began, len(self.probes)), 'found': found.tolist()}


def encode(vector):
    return base64.b64encode(vector.tobytes()).decode()


def micros_since(began, operations):
    return (time.process_time() - began) * 1e6 / operations


def say(message):
    print(json.dumps(message), flush=True)


def main(kind, wordnet, documents, queries):
    definitions = read_definitions(wordnet)
    asked, indexed = definitions[:queries], definitions[queries:queries + documents]
    library = {'text': Text, 'vectors': Vectors}[kind](indexed, asked)
    say(library.corpus())

    began = time.process_time()
    library.build()
    say({'micros': micros_since(began, len(indexed))})

    for line in sys.stdin:
        say(library.answer(json.loads(line)))


main(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
