package io.elanus.dist;

import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Terminal;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.DataDirectory;
import io.elanus.server.repair.Inspection;
import io.elanus.server.repair.Repair;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/// `elanus repair`, which works on the data directory of a stopped standalone server.
final class RepairCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus repair [--data DIR] [--yes]

    Verifies the data directory of a stopped standalone server, says what a repair would lose, and asks before it
    changes anything. A repair takes damaged segments and delta logs out of service, and resets the shards of a
    damaged or lost WAL to their last flush. It keeps the files in objects/.quarantine and wal/.quarantine.
    Damaged metadata cannot be repaired; restore a backup instead.

      --data DIR             The data directory (default: ./elanus-data).
      --yes                  Repairs without asking.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of();
  }

  @Override
  public List<String> options() {
    return List.of("data=", "yes");
  }

  @Override
  public boolean contactsServer() {
    return false;
  }

  @Override
  public boolean run(Invocation invocation) {
    Terminal terminal = invocation.terminal();
    try (DataDirectory directory =
        DataDirectory.openExisting(Path.of(invocation.option("data", "./elanus-data")))) {
      Repair.resume(directory);
      Inspection found = VerifyCommand.inspect(directory, terminal);
      if (found.problems().isEmpty()) {
        terminal.out().println("No damage was found, and nothing was changed.");
        return true;
      }
      Optional<Path> report =
          Repair.run(
              found,
              consequences -> {
                terminal.out().println("A repair has these consequences:");
                consequences.forEach(
                    line -> terminal.out().println("  " + Terminal.printable(line)));
                return invocation.has("yes") || (terminal.isInteractive() && isConfirmed());
              });
      terminal
          .out()
          .println(
              report
                  .map(file -> "Repaired. The report is in " + file)
                  .orElse("Nothing was changed. To repair, add --yes."));
      return report.isPresent();
    } catch (IOException | StartupException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }

  private static boolean isConfirmed() {
    return Optional.ofNullable(System.console())
        .map(console -> console.readLine("Type 'yes' to repair: "))
        .filter(answer -> answer.strip().equalsIgnoreCase("yes"))
        .isPresent();
  }
}
