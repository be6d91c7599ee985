package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.server.embedded.Elanus;
import io.elanus.server.node.StandaloneNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the command line. Every startup failure must produce one line on stderr and a non-zero
/// exit code.
class CommandLineTest {
  @TempDir Path directory = Path.of("unset");

  private record Outcome(int code, String err) {}

  private static Outcome run(String... args) {
    PrintStream before = System.err;
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
    try {
      return new Outcome(Main.run(List.of(args), Map.of()), err.toString(StandardCharsets.UTF_8));
    } finally {
      System.setErr(before);
    }
  }

  private Outcome standalone(String... more) {
    String[] args = new String[more.length + 5];
    args[0] = "standalone";
    args[1] = "--data";
    args[2] = directory.resolve("data").toString();
    args[3] = "--management-port";
    args[4] = "-1";
    System.arraycopy(more, 0, args, 5, more.length);
    return run(args);
  }

  private static void assertOneLine(Outcome outcome, String... parts) {
    assertThat(outcome.code()).isNotZero();
    assertThat(outcome.err().strip().lines()).hasSize(1);
    assertThat(outcome.err()).startsWith("elanus: ").contains(parts);
  }

  @Test
  void rejectsUnknownOption() {
    assertOneLine(run("standalone", "--no-such-option"), "--no-such-option", "--help");
  }

  @Test
  void rejectsUnknownSetting() {
    assertOneLine(
        standalone("--set", "no.such.key=1"), "no.such.key", "docs/reference/settings.md");
  }

  @Test
  void rejectsInvalidSettingValue() {
    assertOneLine(standalone("--set", "proxy.port=many"), "proxy.port", "many");
  }

  @Test
  void reportsPortInUse() throws IOException {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertOneLine(
          standalone("--port", Integer.toString(taken.getLocalPort())),
          Integer.toString(taken.getLocalPort()),
          "--port");
    }
  }

  @Test
  void rejectsForeignDirectory() throws IOException {
    Path data = Files.createDirectories(directory.resolve("data"));
    Files.writeString(data.resolve("letter.txt"), "dear all");

    assertOneLine(standalone("--port", "0"), "not empty", "--data");
    assertThat(data.resolve("letter.txt")).hasContent("dear all");
  }

  @Test
  void rejectsNewerFormat() throws IOException {
    Path data = Files.createDirectories(directory.resolve("data"));
    Files.writeString(data.resolve("FORMAT"), "999\n");

    assertOneLine(standalone("--port", "0"), "format 999", "newer version");
    assertThat(data.resolve("FORMAT")).hasContent("999\n");
  }

  @Test
  void reportsMissingConfigFile() {
    assertOneLine(standalone("--config", directory.resolve("none.yaml").toString()), "none.yaml");
  }

  @Test
  void failedStartupCreatesNoFiles() throws IOException {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThat(standalone("--port", Integer.toString(taken.getLocalPort())).code()).isEqualTo(1);
    }
    assertThat(standalone("--set", "proxy.port=many").code()).isEqualTo(1);
    assertThat(standalone("--config", directory.resolve("none.yaml").toString()).code())
        .isEqualTo(1);
    assertThat(standalone("--port", "0", "--bind", "300.1.1.1").code()).isEqualTo(1);

    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void secondServerDoesNotWriteToLockedDirectory() throws Exception {
    Path data = directory.resolve("data");
    ServerOptions options =
        ServerOptions.parse(
                ServerKind.STANDALONE,
                List.of("--data", data.toString(), "--port", "0", "--management-port", "-1"))
            .orElseThrow();
    try (StandaloneNode running = StandaloneCommand.start(options)) {
      assertThat(running.port()).isPositive();
      Path log = data.resolve("logs").resolve("elanus.log");
      Logging.flush();
      String before = Files.readString(log);

      assertOneLine(standalone("--port", "0"), "in use by another server", "--data");

      Logging.flush();
      assertThat(before).contains("serving");
      assertThat(Files.readString(log)).startsWith(before).doesNotContain("stopped");
    }
  }

  @Test
  void reportsInvalidBindAddress() {
    assertOneLine(standalone("--port", "0", "--bind", "300.1.1.1"), "300.1.1.1", "--bind");
    assertOneLine(standalone("--port", "0", "--bind", "192.0.2.1"), "192.0.2.1", "this machine");
    assertOneLine(standalone("--port", "0", "--bind", ""), "--bind");
  }

  @Test
  void rejectsEqualClientAndManagementPorts() throws IOException {
    int free;
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      free = socket.getLocalPort();
    }
    String port = Integer.toString(free);

    assertOneLine(
        run(
            "standalone",
            "--data",
            directory.resolve("d").toString(),
            "--port",
            port,
            "--management-port",
            port),
        "both " + port);
  }

  @Test
  void reportsLineAndColumnOfInvalidYaml() throws IOException {
    Path config = Files.writeString(directory.resolve("c.yaml"), "proxy:\n  port: [1\n  x: 2\n");

    assertOneLine(standalone("--config", config.toString()), "c.yaml", "line 3", "column");
  }

  @Test
  void warnsAboutUnknownKeysInConfigFile() throws IOException {
    Path config =
        Files.writeString(
            directory.resolve("c.yaml"),
            "proxy: {port: many}\nmq.enablePursuitMode: true\npulsar.port: 1\n");

    Outcome outcome = standalone("--config", config.toString());

    assertThat(outcome.err())
        .contains("mq.enablePursuitMode")
        .contains("pulsar.port")
        .contains("many");
  }

  @Test
  void checkRejectsAnUnprotectedClientPortBeyondLoopback() {
    String logins = "--set=common.security.authorizationEnabled=true";
    String password = "--set=common.security.defaultRootPassword=Private1";
    String consent = "elanus.security.allowUnprotected=true";

    for (String command : List.of("standalone", "proxy", "node", "cluster")) {
      assertOneLine(run("check", command, "--bind=0.0.0.0", password), "without logins", consent);
      assertOneLine(run("check", command, "--bind=::", logins), "default password", consent);
      assertThat(run("check", command, "--bind=0.0.0.0", logins, password).code()).isZero();
      assertThat(run("check", command, "--bind=0.0.0.0", "--set", consent).code()).isZero();
    }
    assertThat(run("check", "querynode", "--set=proxy.bind=0.0.0.0").code()).isZero();
  }

  @Test
  void backupWithLoginsIsNotRestoredIntoAServerWithoutThem() throws Exception {
    String backup = directory.resolve("backup").toString();
    try (Elanus source = Elanus.inMemory(Map.of("common.security.authorizationEnabled", "true"))) {
      assertThat(
              run("backup", "--to", backup, "--uri", source.uri(), "--token", "root:Milvus").code())
          .isZero();
    }
    String consent = "elanus.security.allowUnprotected";
    Path data = directory.resolve("data");

    try (Elanus open = Elanus.start(data)) {
      assertOneLine(run("restore", "--from", backup, "--uri", open.uri()), consent);
      assertOneLine(
          run("restore", "--from", backup, "--uri", open.uri(), "--collection", "any"), consent);
    }
    try (Elanus open = Elanus.start(data, Map.of(consent, "true"))) {
      assertThat(run("restore", "--from", backup, "--uri", open.uri()).code()).isZero();
    }
    assertThatThrownBy(() -> Elanus.start(data).close()).hasMessageContaining(consent);
  }

  @Test
  void reportsUnreachableMetadataStore() {
    Outcome outcome =
        run(
            "datanode",
            "--management-port",
            "-1",
            "--set",
            "etcd.endpoints=127.0.0.1:1",
            "--set",
            "etcd.requestTimeout=300ms");

    assertOneLine(outcome, "metadata store", "etcd at 127.0.0.1:1");
  }

  @Test
  void rejectsWildcardAdvertisedAddress() {
    assertOneLine(
        run("querynode", "--management-port", "-1", "--set", "elanus.cluster.address=0.0.0.0"),
        "elanus.cluster.address");
  }

  @Test
  void rejectsUnsupportedStores() {
    assertOneLine(run("proxy", "--set", "mq.type=pulsar"), "mq.type", "kafka", "pulsar");
    assertOneLine(run("proxy", "--set", "etcd.endpoints=https://a:1"), "etcd.ssl.enabled");
  }

  @Test
  void localClusterValidatesOptionsBeforeStarting() {
    String data = directory.resolve("data").toString();

    assertOneLine(run("cluster", "--data", data, "--querynodes", "0"), "--querynodes", "1 to 16");
    assertOneLine(run("cluster", "--data", data, "--set", "proxy.maxShardNum=x"), "maxShardNum");
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void checksSettingsWithoutStarting() throws IOException {
    Path config = Files.writeString(directory.resolve("c.yaml"), "etcd.endpionts: a:1\n");

    assertThat(output("check", "proxy", "--set", "etcd.endpoints=a:1")).contains("valid");
    assertOneLine(run("check", "proxy", "--set", "minio.port=0"), "minio.port");
    assertOneLine(run("check", "proxy", "--config", config.toString()), "etcd.endpionts");
    assertOneLine(run("check", "proxy", "--set", "elanus.cluster.bind=0.0.0.0"), "secret");
    assertOneLine(run("check"), "server command");
  }

  @Test
  void rejectsOptionsOfOtherRoles() {
    assertOneLine(run("datanode", "--port", "1"), "--port", "datanode --help");
    assertOneLine(run("proxy", "--data", "x"), "--data");
  }

  @Test
  void backupOfOneCollectionNamesTheAlternative() {
    assertOneLine(run("backup", "--collection", "a", "--to", "b"), "restore --collection NAME");
  }

  @Test
  void backupNamesServerInErrors() throws Exception {
    String[] backup = {"backup", "--to", directory.resolve("b").toString(), "--uri", "127.0.0.1:1"};

    assertOneLine(run(backup), "cannot reach http://127.0.0.1:1");

    Path data = directory.resolve("data");
    ServerOptions options =
        ServerOptions.parse(
                ServerKind.STANDALONE,
                List.of(
                    "--data",
                    data.toString(),
                    "--port",
                    "0",
                    "--management-port",
                    "-1",
                    "--set",
                    "common.security.authorizationEnabled=true"))
            .orElseThrow();
    try (StandaloneNode running = StandaloneCommand.start(options)) {
      backup[4] = "127.0.0.1:" + running.port();
      assertOneLine(run(backup), backup[4], "requires a token");
    }
  }

  @Test
  void printsHelpWithoutArguments() {
    assertThat(output()).startsWith("Usage: elanus COMMAND").isEqualTo(output("--help"));
  }

  @Test
  void versionNamesTheCommit() {
    assertThat(output("version")).containsPattern("commit ([0-9a-f]{12}(-dirty)?|unknown)");
  }

  private static String output(String... args) {
    PrintStream before = System.out;
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
    try {
      assertThat(Main.run(List.of(args), Map.of())).isZero();
      return out.toString(StandardCharsets.UTF_8);
    } finally {
      System.setOut(before);
    }
  }
}
