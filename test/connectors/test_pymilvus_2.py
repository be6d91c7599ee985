"""The connectors of test/requirements/connectors-2.txt."""
import pytest
from llama_index.core.schema import TextNode
from llama_index.core.vector_stores import VectorStoreQuery

from harness.integrations import DIMENSION, LIMIT


@pytest.fixture
def langchain(guide, corpus):
    """Connects LangChain's older store, which creates an HNSW index by default."""
    def connect():
        variables = {"embeddings": corpus}
        exec(guide.example("langchain").replace("langchain_milvus", "langchain_community.vectorstores"), variables)
        return variables["store"]

    return connect


def test_langchain_reaches_the_recall_target(langchain, corpus, collection):
    def search(queries):
        store = langchain()
        return [[hit.page_content for hit in store.similarity_search(query, k=LIMIT)] for query in queries]

    langchain().add_texts(corpus.texts)
    collection.check_recall(search)


def test_langchain_mmr_retriever_fetches_more_candidates_than_ef(langchain, collection):
    collection.check_mmr_retriever(langchain)


def test_llamaindex_reaches_the_recall_target(guide, corpus, collection):
    def connect():
        return guide.run("llamaindex", dimension=DIMENSION)["store"]

    def search(queries):
        store = connect()
        results = [store.query(VectorStoreQuery(vector, similarity_top_k=LIMIT)) for vector in corpus.embed_documents(queries)]
        return [[node.text for node in result.nodes] for result in results]

    connect().add([TextNode(text=text, embedding=corpus.embed_query(text)) for text in corpus.texts])
    collection.check_recall(search)
