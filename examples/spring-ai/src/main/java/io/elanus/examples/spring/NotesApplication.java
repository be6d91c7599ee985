package io.elanus.examples.spring;

import io.elanus.server.embedded.Elanus;
import io.milvus.client.MilvusServiceClient;
import io.milvus.param.ConnectParam;
import java.util.List;
import java.util.Map;
import org.springframework.ai.document.Document;
import org.springframework.ai.embedding.EmbeddingModel;
import org.springframework.ai.vectorstore.SearchRequest;
import org.springframework.ai.vectorstore.VectorStore;
import org.springframework.ai.vectorstore.milvus.MilvusVectorStore;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/// Stores three notes in an embedded server through Spring AI and prints the best match.
@SpringBootApplication
public class NotesApplication {
  public static void main(String[] args) {
    SpringApplication.run(NotesApplication.class, args).close();
  }

  /// The starter provides the [Elanus] bean.
  @Bean
  MilvusServiceClient milvusClient(Elanus elanus) {
    return new MilvusServiceClient(ConnectParam.newBuilder().withUri(elanus.uri()).build());
  }

  @Bean
  MilvusVectorStore vectorStore(MilvusServiceClient client, EmbeddingModel model) {
    return MilvusVectorStore.builder(client, model)
        .embeddingDimension(model.dimensions())
        .initializeSchema(true)
        .build();
  }

  @Bean
  ApplicationRunner search(VectorStore store) {
    return arguments -> {
      store.delete("kind == 'note'");
      store.add(List.of(note("a boat leaves"), note("the sea is deep"), note("bread needs flour")));
      var request = SearchRequest.builder().query("deep sea").topK(1).build();
      System.out.println("Best match: " + store.similaritySearch(request).getFirst().getText());
    };
  }

  private static Document note(String text) {
    return new Document(text, Map.of("kind", "note"));
  }
}
