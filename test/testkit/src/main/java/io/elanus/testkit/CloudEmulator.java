package io.elanus.testkit;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Runs an emulator of a cloud's object store as a child process on a free local port, with its
/// objects in memory. Tests fail if the executable is missing.
public final class CloudEmulator implements AutoCloseable {
  /// The key of Azurite's only account, `elanus`.
  public static final String AZURE_KEY = "ZWxhbnVzLXNlY3JldA==";

  private final Process process;
  private final Map<String, String> environment;

  private CloudEmulator(
      Path directory, int port, Map<String, String> environment, String program, String options)
      throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(List.of(program));
    command.addAll(List.of(options.formatted(ServerProcesses.HOST, port).split(" ")));
    Path output = directory.resolve("emulator.log");
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    builder.environment().put("AZURITE_ACCOUNTS", "elanus:" + AZURE_KEY);
    this.process = builder.redirectErrorStream(true).redirectOutput(output.toFile()).start();
    this.environment = environment;
    ServerProcesses.awaitListening(process, port, output);
  }

  /// Starts `$ELANUS_AZURITE_BLOB`, or `azurite-blob` on the `PATH`.
  public static CloudEmulator azure(Path directory) throws IOException, InterruptedException {
    int port = ServerProcesses.freePort();
    return new CloudEmulator(
        directory,
        port,
        azureEnvironment(port, AZURE_KEY),
        ServerProcesses.findProgram(
            "ELANUS_AZURITE_BLOB", "azurite-blob", "npm install --global azurite"),
        "--blobHost %s --blobPort %d --inMemoryPersistence --silent --disableTelemetry");
  }

  /// Returns the variables that direct a client to the account `elanus` on a local port.
  public static Map<String, String> azureEnvironment(int port, String key) {
    return Map.of(
        "AZURE_STORAGE_CONNECTION_STRING",
        "DefaultEndpointsProtocol=http;AccountName=elanus;AccountKey=%s;BlobEndpoint=http://%s:%d/elanus"
            .formatted(key, ServerProcesses.HOST, port));
  }

  /// Starts `$ELANUS_FAKE_GCS_SERVER`, or `fake-gcs-server` on the `PATH`.
  public static CloudEmulator google(Path directory) throws IOException, InterruptedException {
    int port = ServerProcesses.freePort();
    return new CloudEmulator(
        directory,
        port,
        Map.of("STORAGE_EMULATOR_HOST", ServerProcesses.HOST + ":" + port),
        ServerProcesses.findProgram(
            "ELANUS_FAKE_GCS_SERVER",
            "fake-gcs-server",
            "go install github.com/fsouza/fake-gcs-server@v1.56.1"),
        "-host %s -port %d -scheme http -backend memory -log-level error");
  }

  /// Returns the variables that direct a client to this emulator.
  public Map<String, String> environment() {
    return environment;
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
