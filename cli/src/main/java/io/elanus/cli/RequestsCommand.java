package io.elanus.cli;

import io.elanus.cli.terminal.Terminal;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus requests`: lists or cancels running requests.
final class RequestsCommand implements Command {
  private static final List<String> TITLES =
      List.of(
          "ID", "AGE (ms)", "CPU (ms)", "USER", "PRINCIPAL", "COLLECTION", "OPERATION", "FILTER");

  @Override
  public String help() {
    return """
    Usage: elanus requests [--cancel ID] [OPTIONS]

    Lists the reads and writes that are running on any proxy, oldest first. Users see and
    cancel their own, and administrators all.

      --cancel ID            Cancels a request. A write may still be applied, wholly or in part.

    """;
  }

  @Override
  public List<String> parameters() {
    return List.of();
  }

  @Override
  public List<String> options() {
    return List.of("cancel=", "json");
  }

  @Override
  public boolean run(Invocation invocation) {
    Terminal terminal = invocation.terminal();
    ObjectNode body = JsonNodeFactory.instance.objectNode();
    if (invocation.has("cancel")) {
      String id = invocation.option("cancel", "");
      invocation.client().rest("requests/cancel", body.put("id", id));
      terminal.result(body, "Cancelled the request " + id + ".");
      return true;
    }
    JsonNode list = invocation.client().rest("requests/list", body);
    List<List<String>> rows =
        list.path("requests").valueStream().map(RequestsCommand::row).toList();
    terminal.result(list, rows.isEmpty() ? "No request is running." : Terminal.table(TITLES, rows));
    if (list.path("unreachable").asInt() > 0) {
      terminal.note("Not every process has responded, so requests and CPU time may be missing.");
    }
    return true;
  }

  private static List<String> row(JsonNode request) {
    return List.of(
        request.path("id").asString(),
        Terminal.number(request.path("ageMs").asLong()),
        Terminal.number(request.path("cpuMs").asLong()),
        request.path("user").asString(),
        request.path("principal").asString(),
        request.path("dbName").asString() + "." + request.path("collectionName").asString(),
        request.path("operation").asString()
            + (request.path("cancelled").asBoolean() ? " (cancelled)" : ""),
        request.path("filter").asString());
  }
}
