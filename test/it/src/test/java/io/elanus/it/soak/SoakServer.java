package io.elanus.it.soak;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.testkit.ServerProcesses;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A server started by the launcher, with default settings except for its memory budget.
public final class SoakServer implements AutoCloseable {
  private static final Pattern RESERVED =
      Pattern.compile("elanus_memory_reserved_bytes\\{pool=\"(\\w+)\"} (\\S+)");
  private static final Pattern ERROR = Pattern.compile(" ERROR .*(\n.*){0,12}");

  private final Path output;
  private final int port;
  private final int managementPort;
  private final Process process;

  SoakServer(Path directory, int budgetMb) throws IOException, InterruptedException {
    this(directory, budgetMb, Map.of());
  }

  /// Starts a server with further settings.
  public SoakServer(Path directory, int budgetMb, Map<String, String> settings)
      throws IOException, InterruptedException {
    this("standalone", /* jvmOptions= */ "", directory, budgetMb, settings);
  }

  /// Runs the launcher's `command`, whose words are separated by spaces, with further JVM options.
  public SoakServer(
      String command, String jvmOptions, Path directory, int budgetMb, Map<String, String> settings)
      throws IOException, InterruptedException {
    managementPort = ServerProcesses.freePort();
    // Allocated last, because the further proxies of a cluster take the ports that follow it.
    port = ServerProcesses.freePort();
    output = Files.createTempFile(directory, "server", ".log");
    ProcessBuilder launcher =
        new ProcessBuilder(
            System.getenv().getOrDefault("ELANUS", "../../bin/elanus"),
            "--data",
            directory.resolve("data").toString(),
            "--port",
            Integer.toString(port),
            "--management-port",
            Integer.toString(managementPort),
            "--set",
            "elanus.memory.budgetMb=" + budgetMb,
            "--set",
            "elanus.import.folder=" + directory.resolve("import"));
    launcher.command().addAll(1, List.of(command.split(" ")));
    launcher.environment().merge("JAVA_OPTS", jvmOptions, (given, added) -> given + " " + added);
    settings.forEach(
        (key, value) -> launcher.command().addAll(List.of("--set", key + "=" + value)));
    launcher.environment().put("ELANUS_JAVA_HOME", System.getProperty("java.home"));
    process = launcher.redirectErrorStream(true).redirectOutput(output.toFile()).start();
    while (!Files.readString(output).contains("elanus ready")) {
      process.waitFor(100, TimeUnit.MILLISECONDS);
      assertAlive();
    }
  }

  public int port() {
    return port;
  }

  /// Returns the start of each error in the log.
  public List<String> errors() throws IOException {
    return ERROR.matcher(Files.readString(output)).results().map(MatchResult::group).toList();
  }

  public void assertAlive() throws IOException {
    if (!process.isAlive()) {
      throw new AssertionError("the server exited:\n" + Files.readString(output));
    }
  }

  long anonymousRssMb() throws IOException {
    assertAlive();
    return Files.readAllLines(Path.of("/proc/" + process.pid() + "/status")).stream()
        .filter(line -> line.startsWith("RssAnon:"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) / 1024)
        .findFirst()
        .orElseThrow();
  }

  /// Returns the reserved bytes by pool.
  Map<String, Long> reservations() throws IOException {
    Map<String, Long> pools = new TreeMap<>();
    for (Matcher series = RESERVED.matcher(page("/metrics")); series.find(); ) {
      pools.put(series.group(1), (long) Double.parseDouble(series.group(2)));
    }
    return pools;
  }

  /// Returns a page of the management port, and fails unless its status is 200.
  String page(String path) throws IOException {
    try (InputStream in =
        URI.create("http://127.0.0.1:" + managementPort + path).toURL().openStream()) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }

  /// Returns the end of the server's output, after giving a dying server time to exit.
  public String lastOutput() throws IOException, InterruptedException {
    process.waitFor(5, TimeUnit.SECONDS);
    String all = Files.readString(output);
    return process + "\n" + all.substring(Math.max(0, all.length() - 8000));
  }

  /// Sends SIGKILL.
  @Override
  public void close() {
    List<ProcessHandle> children = process.descendants().toList();
    process.destroyForcibly().onExit().join();
    children.forEach(ProcessHandle::destroyForcibly);
  }
}
