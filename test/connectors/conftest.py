"""Fixtures for the tests of released connectors, which connect with the examples of the integrations guide."""
import contextlib
import os

import pytest
from pymilvus import DataType, MilvusClient

from harness.integrations import COLLECTION, DATABASE, LIMIT, MIN_RECALL, Corpus, prepared_guide

os.environ["HAYSTACK_TELEMETRY_ENABLED"] = "False"  # Haystack reads this when it is imported.


@pytest.fixture(scope="session")
def guide(tmp_path_factory):
    with prepared_guide(tmp_path_factory.mktemp("server")) as prepared:
        yield prepared


@pytest.fixture(scope="session")
def corpus():
    return Corpus()


@pytest.fixture
def collection(guide, corpus):
    with contextlib.closing(MilvusClient(guide.server.uri, token=guide.server.token, db_name=DATABASE)) as client:
        yield Collection(guide.server, client, corpus)
        client.drop_collection(COLLECTION)


class Collection:
    """The administrator's view of the collection that a connector creates."""

    def __init__(self, server, client, corpus):
        self.server, self.client, self.corpus = server, client, corpus

    def index(self):
        [field] = [each["name"] for each in self.client.describe_collection(COLLECTION)["fields"] if each["type"] == DataType.FLOAT_VECTOR]
        [name] = self.client.list_indexes(COLLECTION, field)
        return self.client.describe_index(COLLECTION, name)

    def use_sparse_graph(self):
        """Replaces the connector's index with the HNSW index that many applications create."""
        index = self.index()
        self.client.release_collection(COLLECTION)
        self.client.drop_index(COLLECTION, index["index_name"])
        self.client.create_index(COLLECTION, self.client.prepare_index_params(
            index["field_name"], index_type="HNSW", metric_type=index["metric_type"], params={"M": 8, "efConstruction": 64}))
        self.client.load_collection(COLLECTION)

    def recall(self, search):
        self.client.flush(COLLECTION)
        self.server.await_idle()
        index = self.index()
        assert index["indexed_rows"] == len(self.corpus.texts)
        recall = self.corpus.recall(search(self.corpus.queries))
        print(f"recall of {index['index_type']}: {recall:.3f}")
        return recall

    def check_recall(self, search):
        """`search` returns the texts found for each query. It must connect anew, because connectors remember the type of the index."""
        assert self.recall(search) >= MIN_RECALL
        self.use_sparse_graph()
        assert self.recall(search) >= MIN_RECALL
        self.client.alter_collection_properties(COLLECTION, {"elanus.search.recall": "0"})
        assert self.recall(search) < MIN_RECALL, "the data is so easy that it needs no recall target"

    def check_mmr_retriever(self, connect):
        """`connect` returns a LangChain store. On HNSW, its MMR retriever asks for 20 candidates with an `ef` of 10."""
        texts = self.corpus.texts
        connect().add_texts(texts[:3])
        self.use_sparse_graph()
        store = connect()
        assert sorted(hit.page_content for hit in store.as_retriever(search_type="mmr").invoke(texts[0])) == texts[:3]

        store.add_texts(texts[3:])
        # Without any weight on diversity, the right answer is the nearest rows.
        retriever = store.as_retriever(search_type="mmr", search_kwargs={"k": LIMIT, "lambda_mult": 1})
        assert self.recall(lambda queries: [[hit.page_content for hit in retriever.invoke(query)] for query in queries]) >= MIN_RECALL
