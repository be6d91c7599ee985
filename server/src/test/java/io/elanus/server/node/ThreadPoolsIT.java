package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.embedded.Elanus;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the sizes of a server's thread pools, in JVMs that see various numbers of processors.
@Tag("full")
@Timeout(300)
class ThreadPoolsIT {
  @ParameterizedTest
  @CsvSource({"2, 1024, 2", "6, 1024, 6", "64, 640, 10"})
  void poolsFollowTheCoresWithinTheBudget(String processors, String budgetMb, String cores)
      throws Exception {
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Xmx320m",
                "-XX:ActiveProcessorCount=" + processors,
                "-cp",
                System.getProperty("java.class.path"),
                ThreadPoolsIT.class.getName(),
                budgetMb,
                cores)
            .redirectErrorStream(true)
            .start();
    String output = process.inputReader().readAllAsString();

    assertThat(process.waitFor()).as(output).isZero();
  }

  /// A pool starts a thread for each task until it is full, so sequential requests reveal its size.
  static void main(String[] args) throws Exception {
    int cores = Integer.parseInt(args[1]);
    // Smaller inserts would be converted on the calling thread, and not be quantized at once.
    String vector = Collections.nCopies(256, 1).toString();
    String rows = Collections.nCopies(1100, "{\"vector\": " + vector + "}").toString();
    try (Elanus server = Elanus.inMemory(Map.of("elanus.memory.budgetMb", args[0]))) {
      post(server, "collections/create", "\"dimension\": 256, \"autoID\": true");
      for (int i = 0; i < cores + 2; i++) {
        post(server, "entities/insert", "\"data\": " + rows);
        post(
            server,
            "entities/search",
            "\"consistencyLevel\": \"Strong\", \"data\": [" + vector + "]");
      }

      assertThat(threadsOf("proxy/large")).isEqualTo(cores);
      assertThat(threadsOf("proxy/convert")).isEqualTo(cores);
      assertThat(threadsOf("query/search")).isEqualTo(cores);
      assertThat(threadsOf("query/growing-encoder")).isEqualTo(cores / 2);
      assertThat(threadsOf("loop")).isEqualTo(Math.max(4, cores));
    }
  }

  private static long threadsOf(String pool) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().matches("elanus/" + pool + "-\\d+"))
        .count();
  }

  private static void post(Elanus server, String route, String members) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(server.uri() + "/v2/vectordb/" + route))
            .version(HttpClient.Version.HTTP_1_1)
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString("{\"collectionName\": \"c\", " + members + "}"))
            .build();
    try (HttpClient client = HttpClient.newHttpClient()) {
      assertThat(client.send(request, BodyHandlers.ofString()).body()).contains("\"code\":0");
    }
  }
}
