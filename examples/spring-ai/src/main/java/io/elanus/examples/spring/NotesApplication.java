package io.elanus.examples.spring;

import java.util.List;
import java.util.Map;
import org.springframework.ai.document.Document;
import org.springframework.ai.vectorstore.SearchRequest;
import org.springframework.ai.vectorstore.VectorStore;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/// Stores three notes in an embedded server through Spring AI and prints the best match.
@SpringBootApplication
public class NotesApplication {
  public static void main(String[] args) {
    try (var context = SpringApplication.run(NotesApplication.class, args)) {
      VectorStore store = context.getBean(VectorStore.class);
      store.delete("kind == 'note'");
      store.add(List.of(note("a boat leaves"), note("the sea is deep"), note("bread needs flour")));
      var request = SearchRequest.builder().query("deep sea").topK(1).build();
      System.out.println("Best match: " + store.similaritySearch(request).getFirst().getText());
    }
  }

  private static Document note(String text) {
    return new Document(text, Map.of("kind", "note"));
  }
}
