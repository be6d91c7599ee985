package io.elanus.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Runs the S3-compatible server versitygw as a child process on a free local port. The executable
/// is `$ELANUS_VERSITYGW`, or `versitygw` on the `PATH`; tests fail if it is missing.
///
/// MinIO is unsuitable because it occasionally rejects a put with 403 while a sibling key is being
/// deleted.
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
    String program =
        ServerProcesses.findProgram(
            "ELANUS_VERSITYGW",
            "versitygw",
            "go install github.com/versity/versitygw/cmd/versitygw@v1.8.0");
    int port = ServerProcesses.freePort();
    Path output = directory.resolve("s3.log");
    Path objects = Files.createDirectories(directory.resolve("s3"));
    Process process =
        new ProcessBuilder(
                program,
                "--access",
                ACCESS_KEY,
                "--secret",
                SECRET_KEY,
                "--port",
                ServerProcesses.HOST + ":" + port,
                "posix",
                objects.toString())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    ServerProcesses.awaitListening(process, port, output);
    return new S3Server(process, port);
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
