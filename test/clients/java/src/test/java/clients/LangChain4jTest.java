package clients;

import static dev.langchain4j.store.embedding.filter.MetadataFilterBuilder.metadataKey;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.langchain4j.data.document.Metadata;
import dev.langchain4j.data.embedding.Embedding;
import dev.langchain4j.data.segment.TextSegment;
import dev.langchain4j.store.embedding.EmbeddingMatch;
import dev.langchain4j.store.embedding.EmbeddingSearchRequest;
import dev.langchain4j.store.embedding.filter.Filter;
import dev.langchain4j.store.embedding.milvus.MilvusEmbeddingStore;
import io.milvus.common.clientenum.ConsistencyLevelEnum;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests LangChain4j's Milvus embedding store against the server at `$URI`.
class LangChain4jTest {
  private static final String COLLECTION = "langchain4j_texts";

  private final MilvusEmbeddingStore store =
      MilvusEmbeddingStore.builder()
          .uri(System.getenv("URI"))
          .collectionName(COLLECTION)
          .dimension(BagOfWords.DIMENSION)
          .consistencyLevel(ConsistencyLevelEnum.STRONG)
          .build();

  @AfterEach
  void drop() {
    store.dropCollection(COLLECTION);
  }

  @Test
  void addsSearchesFiltersAndRemovesEmbeddings() {
    List<TextSegment> texts =
        Stream.of("a boat crosses the sea", "the sea is deep", "bread needs flour")
            .map(text -> TextSegment.from(text, new Metadata().put("length", text.length())))
            .toList();
    List<String> ids = store.addAll(texts.stream().map(text -> embed(text.text())).toList(), texts);
    assertEquals(3, ids.size());

    assertEquals(List.of("the sea is deep", "a boat crosses the sea"), search("deep sea", null, 2));
    assertEquals(
        List.of("a boat crosses the sea"),
        search("deep sea", metadataKey("length").isGreaterThan(17), 3));

    store.remove(ids.get(1));
    assertEquals("a boat crosses the sea", search("deep sea", null, 1).get(0));
    store.removeAll(metadataKey("length").isEqualTo(17));
    assertEquals(List.of("a boat crosses the sea"), search("deep sea", null, 3));
    store.removeAll();
    assertTrue(search("deep sea", null, 3).isEmpty());
  }

  private List<String> search(String text, Filter filter, int maxResults) {
    return store
        .search(
            EmbeddingSearchRequest.builder()
                .queryEmbedding(embed(text))
                .filter(filter)
                .maxResults(maxResults)
                .build())
        .matches()
        .stream()
        .map(EmbeddingMatch::embedded)
        .map(TextSegment::text)
        .toList();
  }

  private static Embedding embed(String text) {
    return Embedding.from(BagOfWords.vector(text));
  }
}
