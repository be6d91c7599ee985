package io.elanus.dist;

import io.elanus.base.fs.LocalDirectory;
import io.elanus.engine.storage.meta.embedded.RocksLibrary;
import io.elanus.server.node.StandaloneNode;
import io.elanus.server.node.TrainingRun;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// Starts, exercises and restarts a temporary server. The build runs this once to record the AOT
/// cache that speeds up startup and warm-up.
///
/// Confined to the main thread.
final class TrainCommand {
  /// Enough for the JVM to compile a method that runs once per request, which takes 32 calls in the
  /// training run. More would be harmful: a server gives C2 the methods with 5,000 recorded calls.
  private static final int ROUNDS = 48;

  private TrainCommand() {}

  static void run() throws Exception {
    RocksLibrary.install();
    Path directory = Files.createTempDirectory("elanus-train");
    try {
      List<String> args =
          List.of("--data", directory.toString(), "--port", "0", "--management-port", "0");
      // The environment may have the settings of a real server, such as its authentication.
      ServerOptions options =
          ServerOptions.parse(ServerKind.STANDALONE, args).orElseThrow().withEnvironment(Map.of());
      try (StandaloneNode node = StandaloneCommand.start(options)) {
        TrainingRun.begin(node, ROUNDS);
      }
      try (StandaloneNode node = StandaloneCommand.start(options)) {
        TrainingRun.resume(node);
      }
    } finally {
      LocalDirectory.deleteTree(directory);
    }
  }
}
