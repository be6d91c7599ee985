package clients;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.milvus.client.MilvusServiceClient;
import io.milvus.param.ConnectParam;
import io.milvus.param.collection.DropCollectionParam;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.ai.document.Document;
import org.springframework.ai.embedding.Embedding;
import org.springframework.ai.embedding.EmbeddingModel;
import org.springframework.ai.embedding.EmbeddingRequest;
import org.springframework.ai.embedding.EmbeddingResponse;
import org.springframework.ai.vectorstore.SearchRequest;
import org.springframework.ai.vectorstore.milvus.MilvusVectorStore;

/// Tests Spring AI's Milvus vector store against the server at `$URI`.
class SpringAiTest {
  private static final String COLLECTION = "spring_ai_texts";

  private final MilvusServiceClient client =
      new MilvusServiceClient(ConnectParam.newBuilder().withUri(System.getenv("URI")).build());

  @AfterEach
  void drop() {
    client.dropCollection(DropCollectionParam.newBuilder().withCollectionName(COLLECTION).build());
    client.close();
  }

  @Test
  void addsSearchesFiltersAndDeletesDocuments() throws Exception {
    MilvusVectorStore store =
        MilvusVectorStore.builder(client, new WordCounts())
            .collectionName(COLLECTION)
            .embeddingDimension(BagOfWords.DIMENSION)
            .initializeSchema(true)
            .build();
    store.afterPropertiesSet();
    Document boat = new Document("a boat crosses the sea", Map.of("kind", "story", "year", 1999));
    Document sea = new Document("the sea is deep", Map.of("kind", "fact", "year", 2005));
    Document bread = new Document("bread needs flour", Map.of("kind", "fact", "year", 2010));
    store.add(List.of(boat, sea, bread));

    assertEquals(List.of(sea.getId(), boat.getId()), search(store, "deep sea", null, 2));
    assertEquals(
        List.of(sea.getId(), bread.getId()),
        search(store, "deep sea", "kind == 'fact' && year >= 2000", 3));

    store.delete(List.of(sea.getId()));
    assertEquals(List.of(bread.getId()), search(store, "deep sea", "kind in ['fact']", 3));
    store.delete("year < 2000");
    assertEquals(List.of(bread.getId()), search(store, "deep sea", null, 3));
  }

  private static List<String> search(
      MilvusVectorStore store, String text, String filter, int topK) {
    SearchRequest.Builder request = SearchRequest.builder().query(text).topK(topK);
    if (filter != null) {
      request.filterExpression(filter);
    }
    return store.similaritySearch(request.build()).stream().map(Document::getId).toList();
  }

  private static final class WordCounts implements EmbeddingModel {
    @Override
    public EmbeddingResponse call(EmbeddingRequest request) {
      List<String> texts = request.getInstructions();
      return new EmbeddingResponse(
          IntStream.range(0, texts.size())
              .mapToObj(i -> new Embedding(BagOfWords.vector(texts.get(i)), i))
              .toList());
    }

    @Override
    public float[] embed(Document document) {
      return BagOfWords.vector(document.getText());
    }
  }
}
