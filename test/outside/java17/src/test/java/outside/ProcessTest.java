package outside;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.elanus.process.ElanusProcess;
import io.elanus.process.ElanusProcessExtension;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class ProcessTest {
  @RegisterExtension static final ElanusProcessExtension db = new ElanusProcessExtension();

  private static String post(String uri, String token, String route, String members) throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create(uri + "/v2/vectordb/" + route))
            .header("Authorization", "Bearer " + token)
            .POST(HttpRequest.BodyPublishers.ofString(("{" + members + "}").replace('\'', '"')));
    return HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
  }

  @BeforeAll
  static void create() throws Exception {
    post(db.uri(), db.token(), "collections/create", "'collectionName':'notes','dimension':2,'params':{'consistencyLevel':'Strong'}");
  }

  @AfterAll
  static void outlivesTheNestedClass() throws Exception {
    assertTrue(post(db.uri(), db.token(), "collections/list", "").contains("notes"));
  }

  @Test
  void searches() throws Exception {
    assertEquals(17, Runtime.version().feature());
    post(db.uri(), db.token(), "entities/insert", "'collectionName':'notes','data':[{'id':1,'vector':[1,0],'text':'north'}]");
    String hits = post(db.uri(), db.token(), "entities/search", "'collectionName':'notes','data':[[1,0]],'outputFields':['text']");
    assertTrue(hits.contains("north"), hits);
  }

  @Test
  void refusesStrangers() throws Exception {
    for (String token : new String[] {"", "root:Milvus"}) {
      String response = post(db.uri(), token, "collections/list", "");
      assertTrue(response.contains("1800"), response);
    }
  }

  @Test
  void directoryHasOneServerAtATimeAndKeepsItsData(@TempDir Path directory) throws Exception {
    try (var server = ElanusProcess.start(directory)) {
      post(server.uri(), server.token(), "collections/create", "'collectionName':'kept','dimension':2");
      String message = assertThrows(IOException.class, () -> ElanusProcess.start(directory)).getMessage();
      assertTrue(message.contains(directory.toString()), message);
    }
    try (var server = ElanusProcess.start(directory)) {
      assertTrue(post(server.uri(), server.token(), "collections/list", "").contains("kept"));
    }
  }

  @Test
  void serverEndsWithItsKilledParent(@TempDir Path directory) throws Exception {
    Process parent =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                "-Delanus.cache=" + System.getProperty("elanus.cache"),
                "-cp",
                System.getProperty("java.class.path"),
                ProcessTest.class.getName(),
                directory.toString())
            .start();
    assertTrue(parent.inputReader().readLine().startsWith("http://"));
    ProcessHandle server = parent.children().findFirst().orElseThrow();
    parent.destroyForcibly();
    server.onExit().get(1, TimeUnit.MINUTES);
  }

  @Test
  void cacheIsReadableButNotWritableByOthersAndSurvivesACleanup(@TempDir Path cache) throws Exception {
    String shared = System.setProperty("elanus.cache", cache.toString());
    try {
      ElanusProcess.temporary(Map.of()).close();
      Path image = cache.toFile().listFiles()[0].toPath();
      assertEquals(Files.getPosixFilePermissions(image.resolve("lib")), Files.getPosixFilePermissions(image));
      assertEquals(0, new ProcessBuilder("find", cache.toString(), "-type", "f", "-delete").start().waitFor());
      ElanusProcess.temporary(Map.of()).close();
      Files.setPosixFilePermissions(image.resolve("lib"), PosixFilePermissions.fromString("rwxrwxrwx"));
      String message = assertThrows(IOException.class, () -> ElanusProcess.temporary(Map.of())).getMessage();
      assertTrue(message.contains("writable by others"), message);
    } finally {
      System.setProperty("elanus.cache", shared);
    }
  }

  public static void main(String[] args) throws IOException {
    System.out.println(ElanusProcess.start(Path.of(args[0])).uri());
    System.in.read();
  }

  @Nested
  class Inner {
    @Test
    void sharesTheServerOfItsEnclosingClass(ElanusProcess server) throws Exception {
      assertTrue(post(server.uri(), server.token(), "collections/list", "").contains("notes"));
    }
  }
}
