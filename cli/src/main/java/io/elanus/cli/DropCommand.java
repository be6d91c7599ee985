package io.elanus.cli;

import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import java.util.List;

/// `elanus drop`: drops a collection.
final class DropCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus drop COLLECTION [OPTIONS]

    Drops a collection. 'elanus undrop' restores it while the server retains it, by default for an hour.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COLLECTION");
  }

  @Override
  public List<String> options() {
    return List.of("db=", "json");
  }

  @Override
  public boolean run(Invocation invocation) {
    RemoteCollection collection = invocation.collection(invocation.argument(0));
    // The API reports success for a misspelled name.
    if (!collection.exists()) {
      throw new CommandException(
          "collection " + collection + " does not exist; 'elanus collections' lists those that do");
    }
    collection.drop();
    invocation
        .terminal()
        .result(
            collection.request(),
            "Dropped %1$s. If the server retains it, 'elanus undrop %1$s' restores it."
                .formatted(collection));
    return true;
  }
}
