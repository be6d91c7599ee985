"""The connectors of test/requirements/connectors-3.txt."""
import pytest
from haystack import Document

from harness.integrations import LIMIT


@pytest.fixture
def langchain(guide, corpus):
    return lambda: guide.run("langchain", embeddings=corpus)["store"]


def test_langchain_reaches_the_recall_target(langchain, corpus, collection):
    def search(queries):
        store = langchain()
        return [[hit.page_content for hit in store.similarity_search(query, k=LIMIT)] for query in queries]

    langchain().add_texts(corpus.texts)
    collection.check_recall(search)


def test_langchain_mmr_retriever_fetches_more_candidates_than_ef(langchain, collection):
    collection.check_mmr_retriever(langchain)


def test_haystack_reaches_the_recall_target(guide, corpus, collection):
    def search(queries):
        retriever = guide.run("haystack")["retriever"]
        return [[hit.content for hit in retriever.run(vector)["documents"]] for vector in corpus.embed_documents(queries)]

    guide.run("haystack")["store"].write_documents([Document(content=text, embedding=corpus.embed_query(text)) for text in corpus.texts])
    collection.check_recall(search)
