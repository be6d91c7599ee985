package io.elanus.dist;

import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.ServerModels;
import io.elanus.cli.UsageException;
import io.elanus.cli.client.CollectionBackup;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import io.elanus.dist.backup.BackupLocation;
import io.elanus.dist.backup.BackupRepository;
import io.elanus.dist.backup.OnlineBackup;
import io.elanus.dist.backup.OnlineRestore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.DataDirectory;
import io.elanus.server.repair.Inspection;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus backup` and `elanus restore`, for a whole running server or cluster, one of its
/// collections, or the data directory of a stopped server. They need classes of the server, which
/// `cli` does not see.
record BackupCommand(boolean isBackup) implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus backup --to LOCATION [--keep N] [OPTIONS]
           elanus restore --from LOCATION [--name NAME] [--list | --verify] [OPTIONS]

    Backs up a running server or cluster at one timestamp, with its databases, users, roles
    and aliases, or restores such a backup into an empty one. This requires an administrator.
    Both commands can be resumed, and a backup copies only the files that LOCATION lacks.

    LOCATION is a directory on this machine, or s3://BUCKET/PREFIX. S3 uses AWS_ENDPOINT_URL,
    AWS_REGION and the AWS default credentials, such as AWS_ACCESS_KEY_ID.

      --keep N               Afterwards deletes all but the latest N backups in LOCATION.
      --name NAME            The backup to restore (default: the latest).
      --list                 Only lists the backups.
      --verify               Only verifies the backup.

    Other kinds of backup:
      --data DIR             The data directory of a stopped standalone server.
      --collection [DATABASE.]NAME
                             One collection, which is restored as a new one. LOCATION is then a
                             path in the server's object store.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of();
  }

  @Override
  public List<String> options() {
    return Stream.concat(
            Stream.of(isBackup ? "to=" : "from=", "data=", "collection=", "db=", "login="),
            onlineOptions().stream())
        .toList();
  }

  private List<String> onlineOptions() {
    return isBackup ? List.of("keep=", "json") : List.of("name=", "list", "verify");
  }

  @Override
  public boolean run(Invocation invocation) {
    String directory = invocation.required(isBackup ? "to" : "from");
    checkOptions(invocation, directory);
    if (!invocation.has("collection") && !invocation.has("data")) {
      try (ObjectStore store =
          BackupLocation.open(directory, invocation.environment(), /* create= */ isBackup)) {
        return isBackup
            ? backUp(invocation, new BackupRepository(store))
            : restore(invocation, new BackupRepository(store));
      } catch (IOException e) {
        throw new CommandException("cannot open " + directory + ": " + e.getMessage(), e);
      }
    }
    Main.printMessage(
        invocation.has("collection")
            ? copyCollection(invocation, directory)
            : copyDataDirectory(invocation, directory));
    return true;
  }

  private void checkOptions(Invocation invocation, String location) {
    for (String kind : List.of("data", "collection")) {
      for (String option : onlineOptions()) {
        exclude(invocation, kind, option.replace("=", ""));
      }
    }
    exclude(invocation, "data", "collection");
    exclude(invocation, "data", "uri");
    exclude(invocation, "list", "verify");
    if (invocation.has("db") && !invocation.has("collection")) {
      throw new UsageException("--db requires --collection");
    }
    if (location.isEmpty() || (invocation.has("data") && location.contains("://"))) {
      throw new UsageException("expected a directory, got '" + location + "'");
    }
    if (!invocation.option("keep", "1").matches("[1-9][0-9]{0,8}")) {
      throw new UsageException("--keep must be a positive number");
    }
  }

  private static void exclude(Invocation invocation, String first, String second) {
    if (invocation.has(first) && invocation.has(second)) {
      throw new UsageException("--" + first + " and --" + second + " exclude each other");
    }
  }

  private static boolean backUp(Invocation invocation, BackupRepository repository) {
    OnlineBackup.Result result =
        OnlineBackup.run(invocation.client(), repository, invocation.terminal());
    invocation
        .terminal()
        .result(
            JsonNodeFactory.instance
                .objectNode()
                .put("name", result.name())
                .put("timestamp", Long.toString(result.ts().value()))
                .put("sizeBytes", result.sizeBytes())
                .put("copiedBytes", result.copiedBytes()),
            "Created the backup %s: %s bytes, of which %s were copied."
                .formatted(
                    result.name(),
                    Terminal.number(result.sizeBytes()),
                    Terminal.number(result.copiedBytes())));
    if (invocation.has("keep")) {
      repository.prune(result.name(), Integer.parseInt(invocation.required("keep")));
    }
    return true;
  }

  private static boolean restore(Invocation invocation, BackupRepository repository) {
    List<String> names = repository.names();
    if (names.isEmpty()) {
      String from = invocation.required("from");
      throw new CommandException(
          !from.contains("://") && new DataDirectoryBackup(Path.of(from)).isComplete()
              ? from + " is the backup of a data directory; to restore it, add --data DIR"
              : from + " has no complete backup; if a backup to it has failed, run that again");
    }
    String name = invocation.option("name", names.getLast());
    if (!names.contains(name)) {
      throw new CommandException("there is no backup " + name + "; --list shows the names");
    }
    Terminal terminal = invocation.terminal();
    if (invocation.has("list")) {
      names.forEach(terminal.out()::println);
    } else if (invocation.has("verify")) {
      repository.verify(name, terminal);
      terminal.out().println("The backup " + name + " is intact.");
    } else {
      OnlineRestore.run(invocation.client(), repository, name, terminal);
      terminal
          .out()
          .println(
              "Restored the backup "
                  + name
                  + ". Its users are now in effect. Those that the server already had keep their passwords, unless root had the default one. Indexes are being rebuilt.");
    }
    return true;
  }

  private String copyCollection(Invocation invocation, String directory) {
    String name = invocation.required("collection");
    int dot = name.indexOf('.');
    RemoteCollection collection =
        new RemoteCollection(
            invocation.client(),
            dot < 0 ? invocation.database() : name.substring(0, dot),
            name.substring(dot + 1));
    CollectionBackup backup =
        new CollectionBackup(collection.client(), collection.database(), collection.name());
    if (isBackup) {
      return backup.create(directory);
    }
    String summary = backup.restore(directory, Main::printMessage);
    new ServerModels(collection.client(), invocation.terminal(), /* isDryRun= */ true)
        .reportMissing(Stream.of(collection).map(each -> each.describe().schema()));
    return summary;
  }

  private String copyDataDirectory(Invocation invocation, String directory) {
    Path data = Path.of(invocation.required("data"));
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
    Inspection found = VerifyCommand.inspect(directory, invocation.terminal());
    if (found.needsRepair()) {
      throw new IOException(
          "the data is damaged, so no backup was made or changed. "
              + VerifyCommand.repairAdvice(directory));
    }
    if (found.unfinishedJob().isPresent()) {
      throw new IOException(found.unfinishedJob().get() + ". It continues when the server starts");
    }
  }
}
