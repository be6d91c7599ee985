package io.elanus.dist;

import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.client.CollectionBackup;
import io.elanus.cli.client.CommandException;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.DataDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/// `elanus backup` and `elanus restore`, for either one collection of a running server or the data
/// directory of a stopped one. The latter needs the server's classes, which `cli` does not see.
record BackupCommand(boolean isBackup) implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus backup --to DIR [--data DIR]
           elanus restore --from DIR [--data DIR]
           elanus backup --collection [DATABASE.]NAME --to DIR [OPTIONS]
           elanus restore --collection [DATABASE.]NAME --from DIR [OPTIONS]

    Without --collection, backs up or restores the data directory of a stopped standalone server (default:
    ./elanus-data), with checksums. Both commands can be resumed, and a repeated backup copies only changed files.
    With --collection, connects to a running server. DIR is then a path in its object store, which is objects/
    in a standalone data directory. A restore creates a new collection.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of();
  }

  @Override
  public List<String> options() {
    return List.of(isBackup ? "to=" : "from=", "data=", "collection=", "db=", "login=");
  }

  @Override
  public boolean run(Invocation invocation) {
    String directory = invocation.required(isBackup ? "to" : "from");
    Main.printMessage(
        invocation.has("collection")
            ? copyCollection(invocation, directory)
            : copyDataDirectory(invocation, directory));
    return true;
  }

  private String copyCollection(Invocation invocation, String directory) {
    String name = invocation.required("collection");
    int dot = name.indexOf('.');
    CollectionBackup backup =
        new CollectionBackup(
            invocation.client(),
            dot < 0 ? invocation.database() : name.substring(0, dot),
            name.substring(dot + 1));
    return isBackup ? backup.create(directory) : backup.restore(directory, Main::printMessage);
  }

  private String copyDataDirectory(Invocation invocation, String directory) {
    Path data = Path.of(invocation.option("data", "./elanus-data"));
    DataDirectoryBackup backup = new DataDirectoryBackup(Path.of(directory));
    try {
      return isBackup
          ? backup.create(data, locked -> requireIntact(locked, invocation))
          : backup.restore(data);
    } catch (IOException | StartupException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }

  private static void requireIntact(DataDirectory directory, Invocation invocation)
      throws IOException {
    if (VerifyCommand.inspect(directory, invocation.terminal()).needsRepair()) {
      throw new IOException(
          "the data is damaged, so no backup was made or changed. "
              + VerifyCommand.repairAdvice(directory));
    }
  }
}
