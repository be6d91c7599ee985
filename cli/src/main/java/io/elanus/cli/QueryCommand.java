package io.elanus.cli;

import io.elanus.cli.client.RemoteCollection;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// `elanus query`: prints or counts the rows that match a filter.
final class QueryCommand implements RowCommand {
  @Override
  public String help() {
    return """
    Usage: elanus query COLLECTION [FILTER] [OPTIONS]

    Prints the rows that match a filter, such as 'year >= 2020', in the order of their primary keys.

    Options:
      --filter EXPRESSION    The same as FILTER.
      --limit N              The number of rows (default: 10).
      --output FIELD,...     The fields to print (default: all but vectors, as far as they fit).
      --count                Prints only the number of matching rows.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COLLECTION", "[FILTER]");
  }

  @Override
  public boolean run(Invocation invocation) {
    invocation.checkExclusive("count", "limit");
    invocation.checkExclusive("count", "output");
    if (invocation.has("filter") && !invocation.argument(1, "").isEmpty()) {
      throw new UsageException("FILTER and --filter exclude each other");
    }
    String filter = invocation.option("filter", invocation.argument(1, ""));
    int limit = invocation.number("limit", 10, ResultRows.MAX_LIMIT);
    RemoteCollection collection = invocation.collection(invocation.argument(0));
    ResultRows results =
        new ResultRows(
            invocation,
            collection,
            collection.client().rest("collections/describe", collection.request()));
    ObjectNode request = collection.request().put("filter", filter);
    if (invocation.has("count")) {
      request.putArray("outputFields").add("count(*)");
      JsonNode count = results.read("entities/query", request, filter).path(0).path("count(*)");
      invocation.terminal().result(count, count.asString());
      return true;
    }
    ArrayNode rows = request.arrayNode();
    results
        .read("entities/query", request.put("limit", limit), filter)
        .forEach(row -> rows.add(results.simplify(row)));
    ArrayNode hits = request.arrayNode();
    rows.forEach(row -> hits.addObject().set("fields", row));
    results.print(rows, hits, /* query= */ "");
    if (rows.size() == limit && !invocation.has("limit")) {
      invocation.terminal().note("there may be more rows; use --limit or --count");
    }
    return true;
  }
}
