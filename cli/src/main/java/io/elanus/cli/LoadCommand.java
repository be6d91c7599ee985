package io.elanus.cli;

import io.elanus.cli.client.RemoteCollection;
import io.elanus.wire.meta.DatabaseMeta;
import java.util.List;

/// `elanus load`: makes a collection searchable.
final class LoadCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus load COLLECTION [OPTIONS]

    Loads a collection and waits until it can be searched.

    Options:
      --replicas N           Loads this many replicas in the default resource group (default: unchanged).
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COLLECTION");
  }

  @Override
  public List<String> options() {
    return List.of("db=", "json", "replicas=");
  }

  @Override
  public boolean run(Invocation invocation) {
    RemoteCollection collection = invocation.collection(invocation.argument(0));
    if (invocation.has("replicas")) {
      collection.load(invocation.terminal(), invocation.number("replicas", 1, Short.MAX_VALUE));
    } else {
      collection.load(invocation.terminal());
    }
    invocation.terminal().result(collection.request(), "Loaded " + collection + ".");
    return true;
  }

  /// Returns the command line that loads `collection`.
  static String lineFor(RemoteCollection collection) {
    return "elanus load "
        + collection.name()
        + (collection.database().equals(DatabaseMeta.DEFAULT_NAME)
            ? ""
            : " --db " + collection.database());
  }
}
