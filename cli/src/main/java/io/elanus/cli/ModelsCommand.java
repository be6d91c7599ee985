package io.elanus.cli;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.ModelId;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus models`: lists or installs the models that run in the server.
final class ModelsCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus models [list] [OPTIONS]
           elanus models install [NAME] [OPTIONS]

    Lists the models that the server has or that the collections of a database need. 'install' makes the
    server download the Hugging Face repository NAME, such as Xenova/all-MiniLM-L6-v2, or all missing
    models, with the weights that the collections were created with. That requires an administrator.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("[ACTION]", "[NAME]");
  }

  @Override
  public List<String> options() {
    return List.of("db=", "json");
  }

  @Override
  public boolean run(Invocation invocation) {
    String action = invocation.argument(0, "list");
    String name = invocation.argument(1, "");
    if (!action.equals("install") && !(action.equals("list") && name.isEmpty())) {
      throw new UsageException("expected list, or install [NAME]");
    }
    ApiClient client = invocation.client();
    ServerModels server = new ServerModels(client, invocation.terminal(), /* isDryRun= */ false);
    Map<ModelId, Set<String>> users = users(client, invocation.database());
    boolean succeeded = true;
    if (action.equals("install")) {
      List<ModelId> needed =
          databases(invocation)
              .flatMap(database -> users(client, database).keySet().stream())
              .distinct()
              .filter(model -> name.isEmpty() || model.name().equals(name))
              .toList();
      for (ModelId model : needed) {
        try {
          server.install(model);
        } catch (CommandException e) {
          invocation.terminal().note(model.name() + ": " + e.getMessage());
          succeeded = false;
        }
      }
    }
    if (!name.isEmpty()) {
      server.install(ModelId.unpinned(name)); // For new collections.
    }
    List<String> installed = server.installed();
    for (String path : installed) {
      if (users.keySet().stream()
          .noneMatch(model -> model.name().equals(path) || model.versionedName().equals(path))) {
        users.put(ModelId.unpinned(path), Set.of());
      }
    }
    ArrayNode json = JsonNodeFactory.instance.arrayNode();
    List<List<String>> lines = new ArrayList<>();
    users.forEach((model, collections) -> {
      boolean isInstalled =
          model.isPinned()
              ? (installed.contains(model.versionedName()) || installed.contains(model.name()))
                  && server.isReady(model)
              : installed.contains(model.name());
      String state = isInstalled ? "installed" : "missing";
      collections.forEach(
          json.addObject().put("name", model.name()).put("state", state).putArray("collections")
              ::add);
      lines.add(List.of(model.name(), state, String.join(", ", collections)));
    });
    invocation
        .terminal()
        .result(
            json,
            lines.isEmpty()
                ? "There are no models. Download one with 'elanus models install NAME'."
                : Terminal.table(List.of("NAME", "STATE", "COLLECTIONS"), lines));
    return succeeded;
  }

  private static Stream<String> databases(Invocation invocation) {
    return invocation.has("db")
        ? Stream.of(invocation.database())
        : invocation
            .client()
            .rest("databases/list", JsonNodeFactory.instance.objectNode())
            .valueStream()
            .map(JsonNode::stringValue);
  }

  /// Returns the collections that use each model, as far as the user may describe them.
  private static Map<ModelId, Set<String>> users(ApiClient client, String database) {
    Map<ModelId, Set<String>> users = new TreeMap<>(Comparator.comparing(ModelId::versionedName));
    for (String name : CollectionsCommand.names(client, database)) {
      try {
        ModelId.allOf(new RemoteCollection(client, database, name).describe().schema())
            .forEach(model -> users.computeIfAbsent(model, _ -> new TreeSet<>()).add(name));
      } catch (CommandException e) {
        if (!e.is(ErrorCode.PRIVILEGE_NOT_PERMITTED) && !e.is(ErrorCode.COLLECTION_NOT_FOUND)) {
          throw e;
        }
      }
    }
    return users;
  }
}
