package io.elanus.dist;

import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.server.config.StartupException;
import io.elanus.server.repair.Inspection;
import io.elanus.server.storage.DataDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus verify`, for either a running server or the data directory of a stopped one.
final class VerifyCommand implements Command {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

  @Override
  public String help() {
    return """
    Usage: elanus verify [OPTIONS]
           elanus verify --data DIR

    Reads the stored data, compares it with its checksums, and names each corrupt or missing file. Fails if
    anything is damaged except indexes, which the server rebuilds.

    Without --data, a running server or cluster verifies its flushed data. This requires an administrator.
    With --data, verifies the directory of a stopped standalone server, including its metadata and its WAL.

    """;
  }

  @Override
  public List<String> options() {
    return List.of("data=");
  }

  @Override
  public boolean run(Invocation invocation) {
    Terminal terminal = invocation.terminal();
    if (!invocation.has("data")) {
      boolean isIntact = verifyServer(invocation.client(), terminal).isEmpty();
      if (!isIntact) {
        terminal
            .out()
            .println(
                "Put intact copies of the files back and then release and load their collections, restore a backup, or run 'elanus repair'; see docs/guides/damage.md.");
      }
      return isIntact;
    }
    invocation.checkExclusive("data", "uri");
    try (DataDirectory directory =
        DataDirectory.openExisting(Path.of(invocation.required("data")))) {
      Inspection found = inspect(directory, terminal);
      printSummary(
          terminal,
          "the metadata, the WAL and " + Terminal.count(found.fileCount(), "object"),
          found.readBytes(),
          found.problems().size());
      if (found.needsRepair()) {
        terminal
            .out()
            .println(
                "Put intact copies of the files back, or restore a backup. "
                    + "'elanus repair --data %s' says what a repair would lose."
                        .formatted(directory.root()));
      }
      return !found.needsRepair();
    } catch (IOException | StartupException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }

  /// Verifies a directory with a progress bar, and prints its problems.
  static Inspection inspect(DataDirectory directory, Terminal terminal) throws IOException {
    Inspection found;
    try (Progress progress = new Progress(terminal, "verifying", "MB")) {
      found = Inspection.run(directory, (read, total) -> progress.update(read >> 20, total >> 20));
    }
    found.problems().forEach(problem -> terminal.out().println(Terminal.printable(problem)));
    return found;
  }

  /// Verifies a server with a progress bar, prints its problems, and returns the files that it
  /// cannot rebuild.
  static List<JsonNode> verifyServer(ApiClient client, Terminal terminal) {
    JsonNode status = poll(client, /* start= */ true);
    JsonNode term = status.path("term");
    try (Progress progress = new Progress(terminal, "verifying", "MB")) {
      while (status.path("running").asBoolean()) {
        ApiClient.pause(POLL_INTERVAL);
        status = poll(client, /* start= */ false);
        if (!status.path("term").equals(term)) {
          throw new CommandException("the coordinator has restarted; run the command again");
        }
        progress.update(
            status.path("readBytes").asLong() >> 20, status.path("totalBytes").asLong() >> 20);
      }
    }

    for (JsonNode file : status.path("damaged")) {
      boolean isRebuilt = file.path("rebuilt").asBoolean();
      String line =
          "%s (%s%s)"
              .formatted(
                  file.path("problem").asString(),
                  file.path("contents").asString(),
                  isRebuilt ? "; it is being rebuilt" : "");
      terminal.out().println(Terminal.printable(line));
    }
    printSummary(
        terminal,
        Terminal.count(status.path("files").asLong(), "object"),
        status.path("readBytes").asLong(),
        status.path("damagedCount").asLong());
    return losses(status);
  }

  private static List<JsonNode> losses(JsonNode status) {
    return status
        .path("damaged")
        .valueStream()
        .filter(file -> !file.path("rebuilt").asBoolean())
        .toList();
  }

  static JsonNode poll(ApiClient client, boolean start) {
    return client.rest("storage/verify", JsonNodeFactory.instance.objectNode().put("start", start));
  }

  private static void printSummary(Terminal terminal, String scope, long bytes, long problems) {
    terminal
        .out()
        .println(
            "Verified %s (%s MB): %s."
                .formatted(
                    scope,
                    Terminal.number(Math.ceilDiv(bytes, 1 << 20)),
                    problems == 0 ? "no damage" : Terminal.count(problems, "problem")));
  }
}
