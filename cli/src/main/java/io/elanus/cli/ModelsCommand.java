package io.elanus.cli;

import io.elanus.base.error.ErrorCode;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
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
    models. That requires an administrator.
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
    Map<String, Set<String>> users = users(client, invocation.database());
    boolean succeeded = true;
    if (!name.isEmpty()) {
      server.install(name);
    } else if (action.equals("install")) {
      for (String model : users.keySet()) {
        try {
          server.install(model);
        } catch (CommandException e) {
          invocation.terminal().note(model + ": " + e.getMessage());
          succeeded = false;
        }
      }
    }
    List<String> installed = server.installed();
    installed.forEach(model -> users.putIfAbsent(model, Set.of()));
    ArrayNode json = JsonNodeFactory.instance.arrayNode();
    List<List<String>> lines = new ArrayList<>();
    users.forEach((model, collections) -> {
      String state = installed.contains(model) ? "installed" : "missing";
      collections.forEach(
          json.addObject().put("name", model).put("state", state).putArray("collections")::add);
      lines.add(List.of(model, state, String.join(", ", collections)));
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

  /// Returns the collections that use each model, as far as the user may describe them.
  private static Map<String, Set<String>> users(ApiClient client, String database) {
    Map<String, Set<String>> users = new TreeMap<>();
    for (String name : CollectionsCommand.names(client, database)) {
      try {
        ServerModels.modelsOf(new RemoteCollection(client, database, name).describe().schema())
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
