package io.elanus.it.support;

import io.elanus.base.config.Settings;
import io.elanus.server.node.StandaloneNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/// A standalone server in a child JVM, for tests that need to kill it.
public final class ServerProcess implements AutoCloseable {
  /// The exit code of a JVM that was stopped by SIGTERM: 128 plus the signal number.
  public static final int SIGTERM_EXIT_CODE = 143;

  private final Process process;
  private final int port;

  private ServerProcess(Process process, int port) {
    this.process = process;
    this.port = port;
  }

  /// Starts a server on `directory` and waits until it is ready.
  public static ServerProcess start(Path directory, List<String> jvmFlags) throws IOException {
    return start(directory, jvmFlags, List.of());
  }

  /// Starts a server through `wrapper`, a command prefix such as `nsenter` that execs its
  /// arguments.
  public static ServerProcess start(Path directory, List<String> jvmFlags, List<String> wrapper)
      throws IOException {
    List<String> command = new ArrayList<>(wrapper);
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(jvmFlags);
    command.addAll(List.of("-XX:+UseSerialGC", "-Xmx512m", "-XX:TieredStopAtLevel=1"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.addAll(List.of(ServerProcess.class.getName(), directory.toString()));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    BufferedReader out =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    StringBuilder output = new StringBuilder();
    for (String line = out.readLine(); line != null; line = out.readLine()) {
      if (line.startsWith("ready ")) {
        drain(out);
        return new ServerProcess(
            process, Integer.parseInt(line.substring("ready ".length()).strip()));
      }
      output.append(line).append('\n');
    }
    process.destroyForcibly();
    throw new IOException("the server did not start:\n" + output);
  }

  private static void drain(BufferedReader out) {
    Thread.ofVirtual()
        .start(() -> {
          try (out) {
            for (String line = out.readLine(); line != null; line = out.readLine()) {
              System.out.println("server: " + line);
            }
          } catch (IOException e) {
            System.out.println("server: output ended: " + e.getMessage());
          }
        });
  }

  public String uri() {
    return "http://127.0.0.1:" + port;
  }

  /// Sends SIGKILL and waits for the process to exit.
  public void kill() {
    process.destroyForcibly();
    try {
      process.waitFor(20, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// Sends SIGTERM and returns the exit code.
  public int stop() throws InterruptedException {
    // Process.destroy would close the output pipe and lose the shutdown messages.
    process.toHandle().destroy();
    if (!process.waitFor(20, TimeUnit.SECONDS)) {
      process.destroyForcibly();
      throw new IllegalStateException("the server did not stop on SIGTERM");
    }
    return process.exitValue();
  }

  @Override
  public void close() {
    kill();
  }

  /// Entry point of the child JVM. Serves until the process is terminated. The flag
  /// `-Dset.KEY=VALUE` changes a setting.
  public static void main(String[] args) throws Exception {
    Map<String, String> settings =
        new TreeMap<>(Map.of("proxy.port", "0", "common.http.managementPort", "-1"));
    for (String name : System.getProperties().stringPropertyNames()) {
      if (name.startsWith("set.")) {
        settings.put(name.substring("set.".length()), System.getProperty(name));
      }
    }
    StandaloneNode node = StandaloneNode.start(Path.of(args[0]), Settings.of(settings));
    Runtime.getRuntime().addShutdownHook(new Thread(node::close));
    System.out.println("ready " + node.port());
    System.out.flush();
    Thread.currentThread().join();
  }
}
