package io.elanus.examples.spring;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.elanus.server.embedded.Elanus;
import org.junit.jupiter.api.Test;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

@EnableAutoConfiguration
class WithoutSpringAiTest {
  @Test
  void startsTheServer() {
    assertThrows(
        ClassNotFoundException.class,
        () -> Class.forName("org.springframework.ai.vectorstore.VectorStore"));

    try (var context = SpringApplication.run(WithoutSpringAiTest.class, "--elanus.directory=")) {
      assertTrue(context.getBean(Elanus.class).uri().startsWith("http://127.0.0.1:"));
    }
  }
}
