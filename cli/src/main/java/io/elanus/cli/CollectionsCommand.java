package io.elanus.cli;

import io.elanus.base.config.Booleans;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.meta.RowSecurity;
import java.util.List;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// `elanus collections`: lists the collections of a database.
public final class CollectionsCommand implements Command {
  @Override
  public String help() {
    return """
    Usage: elanus collections [OPTIONS]

    Lists the collections of a database. The row count of a collection that is not loaded, or is
    closed while idle, includes deleted rows until compaction and is marked with ~.
    """;
  }

  @Override
  public List<String> options() {
    return List.of("db=", "json");
  }

  @Override
  public boolean run(Invocation invocation) {
    ApiClient client = invocation.client();
    List<String> names = names(client, invocation.database());
    ArrayNode json = JsonNodeFactory.instance.arrayNode();
    try (Progress progress = new Progress(invocation.terminal(), "describing", "collections")) {
      for (String name : names) {
        try {
          json.add(describe(new RemoteCollection(client, invocation.database(), name)));
        } catch (CommandException e) {
          if (!e.isResponse()) {
            throw e;
          }
          json.addObject().put("name", name).put("error", e.getMessage());
        }
        progress.update(json.size(), names.size());
      }
    }
    invocation
        .terminal()
        .result(
            json,
            names.isEmpty()
                ? "There are no collections. Create one with 'elanus import'."
                : Terminal.table(
                    List.of("NAME", "ROWS", "STATE", "VECTOR FIELDS", "ALIASES"),
                    json.valueStream().map(CollectionsCommand::cells).toList()));
    return true;
  }

  public static List<String> names(ApiClient client, String database) {
    return client
        .rest("collections/list", JsonNodeFactory.instance.objectNode().put("dbName", database))
        .valueStream()
        .map(JsonNode::stringValue)
        .sorted()
        .toList();
  }

  private static ObjectNode describe(RemoteCollection collection) {
    JsonNode described = collection.client().rest("collections/describe", collection.request());
    String load = described.path("load").asString();
    boolean isLoaded = load.equals("LoadStateLoaded");
    boolean isPartial = ResultRows.isPartlyLoaded(described);
    // A query would reopen every idle collection, omit released partitions, and need a principal
    // under row policies.
    boolean isExact =
        isLoaded
            && !isPartial
            && !described.path("closed").asBoolean(false)
            && described
                .path("properties")
                .valueStream()
                .noneMatch(each ->
                    each.path("key").asString("").equals(RowSecurity.ENABLED)
                        && Booleans.isTrue(each.path("value").asString("")));
    JsonNode rows =
        isExact
            ? collection
                .client()
                .rest(
                    "entities/query",
                    collection
                        .request()
                        .put("consistencyLevel", "Strong")
                        .set("outputFields", JsonNodeFactory.instance.arrayNode().add("count(*)")))
                .path(0)
                .path("count(*)")
            : collection
                .client()
                .rest("collections/get_stats", collection.request())
                .path("rowCount");
    ObjectNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("name", collection.name())
            .put("rows", rows.asLong())
            .put("exact", isExact)
            .put(
                "state",
                isLoaded
                    ? (isPartial ? "partly loaded" : "loaded")
                    : load.equals("LoadStateLoading") ? "loading" : "not loaded");
    ArrayNode vectors = json.putArray("vectorFields");
    for (JsonNode field : described.path("fields")) {
      if (field.path("type").asString().endsWith("Vector")) {
        ObjectNode vector =
            vectors.addObject().set("name", field.path("name")).set("type", field.path("type"));
        field
            .path("params")
            .valueStream()
            .filter(param -> param.path("key").asString().equals(TypeParamKeys.DIM))
            .forEach(param -> vector.put("dim", param.path("value").asInt()));
      }
    }
    return json.set("aliases", described.path("aliases"));
  }

  private static List<String> cells(JsonNode collection) {
    if (collection.has("error")) {
      return List.of(
          collection.path("name").asString(), "?", collection.path("error").asString(), "", "");
    }
    return List.of(
        collection.path("name").asString(),
        (collection.path("exact").asBoolean() ? "" : "~")
            + Terminal.number(collection.path("rows").asLong()),
        collection.path("state").asString(),
        collection
            .path("vectorFields")
            .valueStream()
            .map(field ->
                field.path("name").asString() + " (" + field.path("dim").asString("sparse") + ")")
            .collect(Collectors.joining(", ")),
        collection
            .path("aliases")
            .valueStream()
            .map(JsonNode::asString)
            .collect(Collectors.joining(", ")));
  }
}
