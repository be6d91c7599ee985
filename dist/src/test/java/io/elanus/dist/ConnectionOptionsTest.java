package io.elanus.dist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.node.StandaloneNode;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that all commands that contact a server take the same connection options and environment
/// variables, and report errors in the same form.
@Tag("full")
class ConnectionOptionsTest {
  private static final String CLOSED = "http://127.0.0.1:1";
  private static final String ROOT = "root:Milvus";

  @TempDir static Path directory;
  private static StandaloneNode server;
  private static String uri;

  /// A valid command line of each command, without connection options.
  private static List<List<String>> commands;

  private record Outcome(int code, String out, String err) {}

  @BeforeAll
  static void startServer() throws Exception {
    server =
        StandaloneCommand.start(
            ServerOptions.parse(
                    ServerKind.STANDALONE,
                    List.of(
                        "--data=" + directory.resolve("data"),
                        "--port=0",
                        "--management-port=-1",
                        "--set",
                        "common.security.authorizationEnabled=true"))
                .orElseThrow());
    uri = "http://127.0.0.1:" + server.port();
    Path rows = directory.resolve("rows.jsonl");
    Files.writeString(rows, "{\"id\": 1, \"vector\": [1.5, 2.5]}\n");
    String backup = directory.resolve("backup").toString();
    commands =
        List.of(
            List.of("import", rows.toString(), "--collection", "films"),
            List.of("search", "films", "[1, 2]"),
            List.of("collections"),
            List.of("query", "films"),
            List.of("load", "films"),
            List.of("models"),
            List.of("export", "films", "--output", directory.resolve("films.parquet").toString()),
            List.of("migrate", "--from", uri, "--from-token", ROOT, "--db", "default"),
            List.of("backup", "--to", backup),
            List.of("restore", "--from", backup, "--collection", "films", "--as", "copy"),
            List.of("verify"),
            List.of("repair"),
            List.of("update", "films", "id == 1", "{\"vector\": [2.5, 3.5]}"),
            List.of("drop", "films"),
            List.of("undrop", "films"),
            List.of("requests"),
            List.of("upgrade"),
            List.of("replication", "status"));
  }

  @AfterAll
  static void stopServer() {
    server.close();
  }

  private static Outcome run(
      Map<String, String> environment, List<String> command, String... options) {
    PrintStream stdout = System.out;
    PrintStream stderr = System.err;
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    System.setOut(new PrintStream(out, /* autoFlush= */ true, UTF_8));
    System.setErr(new PrintStream(err, /* autoFlush= */ true, UTF_8));
    try {
      int code =
          Main.run(Stream.concat(command.stream(), Stream.of(options)).toList(), environment);
      return new Outcome(code, out.toString(UTF_8), err.toString(UTF_8));
    } finally {
      System.setOut(stdout);
      System.setErr(stderr);
    }
  }

  private static void assertAllFail(
      int code, String message, Map<String, String> environment, String... options) {
    for (List<String> command : commands) {
      Outcome outcome = run(environment, command, options);

      assertThat(outcome.code()).as("%s: %s", command, outcome).isEqualTo(code);
      assertThat(outcome.out()).as("%s", command).isEmpty();
      // The server logs to the same stream.
      assertThat(outcome.err().lines().filter(line -> line.startsWith("elanus: ")))
          .as("%s: %s", command, outcome)
          .singleElement()
          .asString()
          .startsWith("elanus: " + message.replace("COMMAND", command.getFirst()));
    }
  }

  @Test
  void coversEveryCommandWithAUri() {
    Stream<String> listed =
        Pattern.compile("(?m)^  ([a-z]+(?:, [a-z]+)*)")
            .matcher(run(Map.of(), List.of("help")).out())
            .results()
            .flatMap(match -> Arrays.stream(match.group(1).split(", ")));

    assertThat(listed.filter(name -> run(Map.of(), List.of("help", name)).out().contains("--uri")))
        .containsExactlyInAnyOrderElementsOf(commands.stream().map(List::getFirst).toList());
  }

  @Test
  void uriComesFromTheOptionOrElseTheEnvironment() {
    String message = "cannot reach " + CLOSED + ": connection refused";

    assertAllFail(1, message, Map.of("ELANUS_URI", CLOSED));
    assertAllFail(1, message, Map.of("ELANUS_URI", uri), "--uri", "127.0.0.1:1");
    assertAllFail(1, "cannot reach http://[::1]:1: ", Map.of(), "--uri", "[::1]:1");
    assertAllFail(1, "a URI must not contain credentials", Map.of(), "--uri", "a:b@host");
  }

  @Test
  void tokenComesFromTheOptionOrElseTheEnvironment() {
    String rejected = uri + " rejected the token; pass USER:PASSWORD in --token";

    assertAllFail(1, uri + " requires a token", Map.of(), "--uri", uri);
    assertAllFail(1, rejected, Map.of("ELANUS_TOKEN", "ann:wrong"), "--uri", uri);
    assertAllFail(1, rejected, Map.of("ELANUS_TOKEN", ROOT), "--uri", uri, "--token", "ann:wrong");
  }

  @Test
  void credentialsInTheUriRankBetweenTheOptionAndTheEnvironment() {
    String rejected = uri + " rejected the token";

    assertAllFail(
        1, rejected, Map.of("ELANUS_TOKEN", ROOT), "--uri", uri.replace("//", "//ann:wrong@"));
    assertAllFail(
        1,
        rejected,
        Map.of(),
        "--uri",
        uri.replace("//", "//" + ROOT + "@"),
        "--token",
        "ann:wrong");
  }

  @Test
  void tlsFilesComeFromTheOptions() {
    String missing = directory.resolve("missing.pem").toString();
    Map<String, String> secure = Map.of("ELANUS_URI", "https://127.0.0.1:1");

    assertAllFail(1, "cannot read the TLS files", secure, "--ca", missing);
    assertAllFail(1, "cannot read the TLS files", secure, "--cert", missing, "--key", missing);
  }

  @Test
  void tlsToAPlaintextPortPointsToTheScheme() {
    String secure = uri.replace("http", "https");
    assertAllFail(1, "cannot reach " + secure + ": it does not use TLS", Map.of(), "--uri", secure);
  }

  @Test
  void usageErrorsPointToTheHelp() {
    String help = "; see 'elanus COMMAND --help'";

    assertAllFail(2, "Unrecognized option: --bogus" + help, Map.of(), "--bogus");
    assertAllFail(2, "--cert and --key must be given together" + help, Map.of(), "--cert", "a");
  }

  @Test
  void everyCommandSucceedsWithTheEnvironmentAlone() {
    Map<String, String> environment = Map.of("ELANUS_URI", uri, "ELANUS_TOKEN", ROOT);
    // The source of this migration is its target, so it runs while there is nothing to copy. It
    // logs in to both, and then reports that, because a wrong source is the usual cause.
    List<String> migrate = commands.get(7);
    Outcome empty = run(environment, migrate);
    assertThat(empty.code()).isEqualTo(1);
    assertThat(empty.out()).contains("The source has no collections");
    assertThat(empty.err()).isEmpty();

    for (List<String> command : commands) {
      if (!command.equals(migrate)) {
        Outcome outcome = run(environment, command);
        assertThat(outcome.code()).as("%s: %s", command, outcome).isZero();
      }
    }
    assertThat(run(environment, List.of("collections")).out()).contains("films", "copy");
  }

  @Test
  void replicationRejectsOptionsOfOtherSubcommands() {
    Outcome outcome = run(Map.of(), List.of("replication", "status", "--yes"));

    assertThat(outcome.code()).isEqualTo(2);
    assertThat(outcome.err()).contains("status does not take --yes");
  }

  @Test
  void replicationNamesTheOptionOfARejectedTargetToken() {
    Map<String, String> environment =
        Map.of("ELANUS_TOKEN", ROOT, "ELANUS_TARGET_TOKEN", "ann:wrong");

    assertThat(run(environment, List.of("replication", "add", "--uri", uri, "--target", uri)).err())
        .contains(uri + " rejected the token; pass USER:PASSWORD in --target-token");
  }
}
