package io.elanus.dist;

import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Terminal;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.DataDirectory;
import io.elanus.server.repair.Inspection;
import io.elanus.server.repair.Repair;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus repair`, for either a running server or the data directory of a stopped one.
final class RepairCommand implements Command {
  private static final String INTACT = "No damage was found, and nothing was changed.";
  private static final String DECLINED = "Nothing was changed. To repair, add --yes.";

  @Override
  public String help() {
    return """
    Usage: elanus repair [--yes] [OPTIONS]
           elanus repair --data DIR [--yes]

    Verifies the data, says what a repair would lose, and asks before it changes anything.
    A repair takes damaged segments and delta logs out of service, and keeps their files in
    the directory .quarantine. Damaged metadata cannot be repaired; restore a backup instead.

    Without --data, repairs a running server or cluster. This requires an administrator.

      --data DIR             Repairs the directory of a stopped standalone server. This also
                             resets the shards of a damaged WAL to their last intact write.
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
    if (damaged.stream().anyMatch(file -> file.path("path").asString().startsWith("deltas/"))) {
      consequences.add(Repair.ROWS_RETURN);
      consequences.add(
          "Release and load their collections before you repeat the deletes: loaded segments still hide those rows, also from a delete by filter.");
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
        client.rest(
            "storage/repair", JsonNodeFactory.instance.objectNode().set("path", file.path("path")));
        out.println(
            "Gave up "
                + file.path("path").asString()
                + "; what is left of it is in .quarantine in the object store.");
      } catch (CommandException e) {
        invocation.terminal().note("elanus: " + e.getMessage());
      }
    }
    return conclude(
        invocation.terminal(), VerifyCommand.verifyServer(client, invocation.terminal()).isEmpty());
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
    return invocation.has("yes") || (terminal.isInteractive() && isConfirmed());
  }

  private static boolean isConfirmed() {
    return Optional.ofNullable(System.console())
        .map(console -> console.readLine("Type 'yes' to repair: "))
        .filter(answer -> answer.strip().equalsIgnoreCase("yes"))
        .isPresent();
  }
}
