package io.elanus.dist;

import io.elanus.base.error.DbException;
import io.elanus.cli.Command;
import io.elanus.cli.Invocation;
import io.elanus.cli.UsageException;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.replication.ReplicationAdmin;
import io.elanus.cli.terminal.Terminal;
import io.elanus.dist.backup.BackupLocation;
import io.elanus.dist.backup.BackupRepository;
import io.elanus.dist.backup.CollectionRestore;
import io.elanus.dist.backup.OnlineBackup;
import io.elanus.dist.backup.OnlineRestore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.service.ReplicationRequest.AdmitProtected;
import io.elanus.wire.service.ReplicationRequest.FindStatus;
import io.elanus.wire.service.ReplicationResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus backup` and `elanus restore`. They need classes of the server, which `cli` does not see.
record BackupCommand(boolean isBackup) implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus backup --to LOCATION [--keep N] [OPTIONS]
           elanus restore --from LOCATION [--name NAME] [--list | --verify] [OPTIONS]
           elanus restore --from LOCATION [--name NAME] --collection NAME [--as NAME] [OPTIONS]

    Backs up a running server or cluster at one timestamp, with its databases, users, roles
    and aliases, or restores such a backup into an empty one. This requires an administrator.
    Both commands can be resumed, and a backup copies only the files that LOCATION lacks.
    A location belongs to one server, or to the server that was restored from it.

    LOCATION is a directory on this machine, or one of:
      s3://BUCKET/PREFIX     Uses AWS_ENDPOINT_URL, AWS_REGION, AWS_CA_BUNDLE and the AWS default
                             credentials, such as AWS_ACCESS_KEY_ID.
      az://CONTAINER/PREFIX  Uses AZURE_STORAGE_CONNECTION_STRING, or AZURE_STORAGE_ACCOUNT with
                             AZURE_STORAGE_KEY or Azure's default credentials.
      gs://BUCKET/PREFIX     Uses Google's Application Default Credentials.

      --keep N               Afterwards deletes all but the latest N backups in LOCATION, except for the
                             last one that has rows of a collection that is now empty.
      --name NAME            The backup to restore (default: the latest).
      --list                 Only lists the backups.
      --verify               Only verifies the backup.
      --collection [DATABASE.]NAME
                             Restores only this collection, into a server that may be in use.
      --as [DATABASE.]NAME   The name of the restored collection, which must not exist. Without
                             DATABASE, it is restored into the database that it came from.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of();
  }

  @Override
  public List<String> options() {
    return isBackup
        ? List.of("to=", "keep=", "json", "collection=", "db=")
        : List.of("from=", "name=", "list", "verify", "collection=", "db=", "as=");
  }

  @Override
  public boolean run(Invocation invocation) {
    rejectPartialBackup(invocation);
    String location = invocation.required(isBackup ? "to" : "from");
    invocation.checkExclusive("list", "verify", "collection");
    if ((invocation.has("db") || invocation.has("as")) && !invocation.has("collection")) {
      throw new UsageException("--db and --as require --collection");
    }
    if (location.isEmpty()) {
      throw BackupLocation.malformed(location);
    }
    if (!invocation.option("keep", "1").matches("[1-9][0-9]{0,8}")) {
      throw new UsageException("--keep must be a positive number");
    }
    if (!isBackup && !invocation.has("list") && !invocation.has("verify")) {
      // Reports a wrong address or token before the verification, which can take long.
      ReplicationAdmin.call(
          invocation.client(), Duration.ofMinutes(1), new FindStatus(), ReplicationResponse.class);
    }
    try (ObjectStore store =
        BackupLocation.open(location, invocation.environment(), /* create= */ isBackup)) {
      return isBackup
          ? backUp(invocation, new BackupRepository(store))
          : restore(invocation, new BackupRepository(store));
    } catch (IOException e) {
      throw new CommandException("cannot open " + location + ": " + e.getMessage(), e);
    }
  }

  private void rejectPartialBackup(Invocation invocation) {
    if (isBackup && (invocation.has("collection") || invocation.has("db"))) {
      throw new UsageException(
          "a backup always has the whole server, so it takes no --collection or --db; use 'elanus restore --collection NAME' to get one collection back");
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
                .put("copiedBytes", result.copiedBytes())
                .set("omitted", JsonMapper.shared().valueToTree(result.omitted())),
            "Created the backup %s: %s bytes, of which %s were copied."
                .formatted(
                    result.name(),
                    Terminal.number(result.sizeBytes()),
                    Terminal.number(result.copiedBytes())));
    reportOmitted(invocation.terminal(), result.omitted());
    if (invocation.has("keep")) {
      try {
        repository.prune(
            result.name(), Integer.parseInt(invocation.required("keep")), invocation.terminal());
      } catch (DbException e) {
        throw e.inContext("cannot delete the older backups, unless another command is doing that");
      }
    }
    return result.omitted().isEmpty();
  }

  private static void reportOmitted(Terminal terminal, List<String> collections) {
    for (String collection : collections) {
      terminal.note(
          "elanus: the backup omits %s, to which a restore or an import was still adding rows"
              .formatted(collection));
    }
  }

  private static boolean restore(Invocation invocation, BackupRepository repository) {
    List<String> names = repository.names();
    if (names.isEmpty()) {
      throw new CommandException(
          invocation.required("from")
              + " has no complete backup; if a backup to it has failed, run that again");
    }
    String name = invocation.option("name", names.getLast());
    if (!names.contains(name)) {
      throw new CommandException("there is no backup " + name + "; --list shows the names");
    }
    Terminal terminal = invocation.terminal();
    List<String> foreign = repository.foreignNames();
    if (invocation.has("list")) {
      names.forEach(terminal.out()::println);
      foreign.forEach(each ->
          terminal.note("elanus: " + each + " is from another server than the latest backup"));
      return true;
    }
    if (!foreign.isEmpty() && !invocation.has("name")) {
      throw new CommandException(
          "the backups %s and %s are from different servers; choose one with --name"
              .formatted(foreign.getLast(), name));
    }
    List<String> omitted = repository.omittedBy(name);
    reportOmitted(terminal, omitted);
    if (invocation.has("verify")) {
      repository.verify(name, terminal);
      terminal.out().println("The backup " + name + " is intact.");
    } else if (invocation.has("collection")) {
      admit(invocation, repository, name);
      restoreCollection(invocation, repository, name);
    } else {
      boolean requiresLogin = admit(invocation, repository, name);
      OnlineRestore.run(invocation.client(), repository, name, terminal);
      terminal
          .out()
          .println(
              "Restored the backup "
                  + name
                  + (requiresLogin
                      ? ". Its users are now in effect. Those that the server already had keep their passwords, unless root had the default one."
                      : ". The server requires no login, so the backup's users have no effect.")
                  + " Indexes are being rebuilt.");
      if (!omitted.isEmpty()) {
        terminal.note(
            "elanus: restore the omitted collections from an earlier backup with --name and --collection, before --keep deletes it");
        return false;
      }
    }
    return true;
  }

  /// Fails unless the server protects the backup's data as its source did, or is allowed not to.
  ///
  /// @return whether the server requires a login
  private static boolean admit(Invocation invocation, BackupRepository repository, String backup) {
    boolean requiresLogin = ReplicationAdmin.stateOf(invocation.client()).requiresLogin();
    if (!requiresLogin && repository.hadLogins(backup)) {
      ReplicationAdmin.call(
          invocation.client(),
          Duration.ofMinutes(1),
          new AdmitProtected(),
          ReplicationResponse.class);
    }
    return requiresLogin;
  }

  private static void restoreCollection(
      Invocation invocation, BackupRepository repository, String backup) {
    String[] source = qualify(invocation.required("collection"), invocation.database());
    String[] name = qualify(invocation.option("as", source[1]), source[0]);
    RemoteCollection target = new RemoteCollection(invocation.client(), name[0], name[1]);
    new CollectionRestore(invocation, repository, backup).run(String.join(".", source), target);
    invocation
        .terminal()
        .out()
        .println(
            "Restored %s from the backup %s. 'elanus load' makes it searchable."
                .formatted(target, backup));
  }

  /// Splits `[DATABASE.]NAME`.
  private static String[] qualify(String name, String database) {
    return name.contains(".") ? name.split("\\.", 2) : new String[] {database, name};
  }
}
