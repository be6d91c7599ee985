package io.elanus.dist;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Terminal;
import io.elanus.role.coord.scrub.WalDamage;
import io.elanus.server.config.StartupException;
import io.elanus.server.repair.Inspection;
import io.elanus.server.repair.Repair;
import io.elanus.server.storage.DataDirectory;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus repair`, for either a running server or the data directory of a stopped one.
final class RepairCommand implements Command {
  private static final String INTACT = "No damage was found, and nothing was changed.";
  private static final String DECLINED = "Nothing was changed. To repair, add --yes.";
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final Duration MAX_REPAIR_TIME = Duration.ofMinutes(10);

  @Override
  public String help() {
    return """
    Usage: elanus repair [--yes] [OPTIONS]
           elanus repair --data DIR [--yes]

    Verifies the data, says what a repair would lose, and asks before it changes anything.
    A repair takes damaged segments and delta logs out of service, and keeps their files in
    the directory .quarantine. It gives up the unreadable records of a WAL, and keeps the
    writes before and after them.
    Damaged metadata cannot be repaired; restore a backup, or see 'elanus help recover'.

    Without --data, repairs a running server or cluster. This requires an administrator.

      --data DIR             Repairs the directory of a stopped standalone server. Its WAL can
                             be repaired only in this way.
      --yes                  Repairs without asking.

    """;
  }

  @Override
  public List<String> options() {
    return List.of("data=", "yes");
  }

  @Override
  public boolean run(Invocation invocation) {
    if (!invocation.has("data")) {
      return repairServer(invocation);
    }
    invocation.checkExclusive("data", "uri");
    Terminal terminal = invocation.terminal();
    try (DataDirectory directory =
        DataDirectory.openExisting(Path.of(invocation.required("data")))) {
      Repair.resume(directory);
      Inspection found = VerifyCommand.inspect(directory, terminal);
      if (found.problems().isEmpty() && !Repair.isUnfinished(directory)) {
        terminal.out().println(INTACT);
        return true;
      }
      Optional<Path> report = Repair.run(found, consequences -> confirm(invocation, consequences));
      terminal.out().println(report.map(file -> "The report is in " + file).orElse(DECLINED));
      return report.isPresent()
          && conclude(terminal, !VerifyCommand.inspect(directory, terminal).needsRepair());
    } catch (IOException | StartupException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }

  private static boolean repairServer(Invocation invocation) {
    ApiClient client = invocation.client();
    PrintStream out = invocation.terminal().out();
    List<JsonNode> damaged = VerifyCommand.verifyServer(client, invocation.terminal());
    if (damaged.isEmpty()) {
      out.println(INTACT);
      return true;
    }
    List<String> consequences = new ArrayList<>();
    damaged.forEach(file -> consequences.add("LOST: " + file.path("contents").asString() + "."));
    if (damaged.stream().anyMatch(RepairCommand::isLog)) {
      consequences.add(
          "A shard whose creation or change of schema was in those records loses all its unflushed writes. The coordinator restarts for the repair, and logs the affected shards.");
    }
    if (damaged.stream()
        .anyMatch(file -> isLog(file) || file.path("path").asString().startsWith("deltas/"))) {
      consequences.add(Repair.ROWS_RETURN);
      consequences.add("Their collections are loaded again, and cannot be read meanwhile.");
    }
    consequences.add("A file that a snapshot refers to is left until you drop that snapshot.");
    consequences.add(
        "A repair is not replicated. If another cluster has the intact data, make it the primary and resync instead.");
    if (!confirm(invocation, consequences)) {
      out.println(DECLINED);
      return false;
    }
    for (JsonNode file : damaged) {
      try {
        String path = file.path("path").asString();
        JsonNode term = VerifyCommand.poll(client, /* start= */ false).path("term");
        client.rest("storage/repair", JsonNodeFactory.instance.objectNode().put("path", path));
        if (isLog(file)) {
          invocation.terminal().note("waiting for the next coordinator to repair " + path);
          awaitSuccessor(client, term);
          out.println(
              "Gave up the unreadable records of %s. To learn which writes to repeat, search the coordinator's log for 'a repair has given up WAL records'."
                  .formatted(path));
        } else {
          out.println(
              "Gave up " + path + "; what is left of it is in .quarantine in the object store.");
        }
      } catch (CommandException e) {
        invocation.terminal().note("elanus: " + e.getMessage());
      }
    }
    return conclude(
        invocation.terminal(), VerifyCommand.verifyServer(client, invocation.terminal()).isEmpty());
  }

  private static boolean isLog(JsonNode file) {
    return WalDamage.isLog(file.path("path").asString());
  }

  /// A coordinator responds only after its repairs, so errors are expected meanwhile.
  private static void awaitSuccessor(ApiClient client, JsonNode term) {
    Deadline end = Deadline.after(SystemClock.INSTANCE, MAX_REPAIR_TIME);
    String lastError = "";
    while (!end.hasPassed(SystemClock.INSTANCE)) {
      ApiClient.pause(POLL_INTERVAL);
      try {
        if (!VerifyCommand.poll(client, /* start= */ false).path("term").equals(term)) {
          return;
        }
      } catch (CommandException e) {
        if (e.is(ErrorCode.NEED_AUTHENTICATE) || e.is(ErrorCode.PRIVILEGE_NOT_PERMITTED)) {
          throw e;
        }
        lastError = ". The last error was: " + e.getMessage();
      }
    }
    throw new CommandException(
        "no coordinator has finished the repair; see their logs" + lastError);
  }

  /// Prints the result of a second verification. The first one has not read the compaction inputs
  /// that the repair has revived.
  private static boolean conclude(Terminal terminal, boolean isIntact) {
    terminal
        .out()
        .println(
            isIntact
                ? "Repaired."
                : "Damage remains; correct the errors above and run the command again.");
    return isIntact;
  }

  private static boolean confirm(Invocation invocation, List<String> consequences) {
    Terminal terminal = invocation.terminal();
    terminal.out().println("A repair has these consequences:");
    consequences.forEach(line -> terminal.out().println("  " + Terminal.printable(line)));
    return invocation.has("yes") || (terminal.isInteractive() && isConfirmed("repair"));
  }

  /// Asks on the console, if there is one, whether to do `action`.
  static boolean isConfirmed(String action) {
    return Optional.ofNullable(System.console())
        .map(console -> console.readLine("Type 'yes' to %s: ", action))
        .filter(answer -> answer.strip().equalsIgnoreCase("yes"))
        .isPresent();
  }
}
