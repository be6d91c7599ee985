package outside;

import com.google.gson.Gson;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/// REST calls and jar listings.
final class Support {
  private Support() {}

  /// Posts a body in which single quotes stand for double quotes, and returns the response.
  static String post(String uri, String route, String body) throws Exception {
    return send(HttpClient.newHttpClient(), uri, route, body.replace('\'', '"'));
  }

  static String analyze(String uri, String params, String text) throws Exception {
    var body = Map.of("analyzerParams", params.replace('\'', '"'), "text", List.of(text));
    return send(HttpClient.newHttpClient(), uri, "common/run_analyzer", new Gson().toJson(body));
  }

  /// Closes `client` after the call.
  static String send(HttpClient client, String uri, String route, String body) throws Exception {
    try (client) {
      var request =
          HttpRequest.newBuilder(URI.create(uri + "/v2/vectordb/" + route))
              .version(HttpClient.Version.HTTP_1_1)
              .header("Content-Type", "application/json")
              .POST(HttpRequest.BodyPublishers.ofString(body));
      return client.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
    }
  }

  /// Returns the classes and service files in the jar of `type` that are outside `io.elanus`.
  static List<String> unrelocatedEntries(Class<?> type) throws IOException {
    Path path = Path.of(URI.create(type.getProtectionDomain().getCodeSource().getLocation() + ""));
    try (var jar = new ZipFile(path.toFile())) {
      return jar.stream()
          .filter(entry -> !entry.isDirectory())
          .map(ZipEntry::getName)
          .filter(name -> name.endsWith(".class") || name.startsWith("META-INF/services/"))
          .filter(name -> !name.matches("io/elanus/.*|META-INF/services/io\\.elanus\\..*"))
          .toList();
    }
  }
}
