package io.elanus.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/// Runs the S3-compatible server versitygw as a child process on a free local port. The executable
/// is `$ELANUS_VERSITYGW`, or `versitygw` on the `PATH`; tests fail if it is missing.
///
/// `-Delanus.minio=true` runs MinIO instead. It is not the default, because it occasionally rejects
/// a put with 403 while a sibling key is being deleted.
public final class S3Server implements AutoCloseable {
  /// The access key of the server's only account.
  public static final String ACCESS_KEY = "elanus";

  /// The secret key of the server's only account.
  public static final String SECRET_KEY = "elanus-secret";

  private final Process process;
  private final int port;

  private S3Server(Process process, int port) {
    this.process = process;
    this.port = port;
  }

  /// Starts a server with its objects in `directory` and waits until it listens.
  public static S3Server start(Path directory) throws IOException, InterruptedException {
    int port = ServerProcesses.freePort();
    String address = ServerProcesses.HOST + ":" + port;
    Path output = directory.resolve("s3.log");
    String objects = Files.createDirectories(directory.resolve("s3")).toString();
    ProcessBuilder builder =
        Boolean.getBoolean("elanus.minio") ? minio(address, objects) : versitygw(address, objects);
    Process process = builder.redirectErrorStream(true).redirectOutput(output.toFile()).start();
    ServerProcesses.awaitListening(process, port, output);
    return new S3Server(process, port);
  }

  private static ProcessBuilder versitygw(String address, String objects) throws IOException {
    String program =
        ServerProcesses.findProgram(
            "ELANUS_VERSITYGW",
            "versitygw",
            "go install github.com/versity/versitygw/cmd/versitygw@v1.12.0");
    return new ProcessBuilder(
        program,
        "--access",
        ACCESS_KEY,
        "--secret",
        SECRET_KEY,
        "--port",
        address,
        "posix",
        objects);
  }

  private static ProcessBuilder minio(String address, String objects) throws IOException {
    String program =
        ServerProcesses.findProgram(
            "ELANUS_MINIO", "minio", "micromamba install -c conda-forge minio-server");
    ProcessBuilder builder = new ProcessBuilder(program, "server", objects, "--address", address);
    builder
        .environment()
        .putAll(
            Map.of(
                "MINIO_ROOT_USER",
                ACCESS_KEY,
                "MINIO_ROOT_PASSWORD",
                SECRET_KEY,
                "MINIO_BROWSER",
                "off",
                "MINIO_UPDATE",
                "off"));
    return builder;
  }

  /// Returns the client address as `host:port`.
  public String address() {
    return ServerProcesses.HOST + ":" + port;
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
