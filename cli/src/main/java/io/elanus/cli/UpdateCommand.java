package io.elanus.cli;

import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.common.ingest.ExactJson;
import java.util.List;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// `elanus update`: changes fields of the rows that match a filter.
final class UpdateCommand implements RowCommand {
  private static final String EXPECTED_VALUES =
      "VALUES must be a JSON object, such as '{\"price\": 5}'";

  @Override
  public String help() {
    return """
    Usage: elanus update COLLECTION FILTER VALUES [OPTIONS]

    Changes the rows that match a filter, such as 'year < 2020', and prints their number.
    VALUES is a JSON object, such as '{"archived": true}'. Other fields keep their values.

    Options:
      --partition NAME       Changes only the rows of this partition.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COLLECTION", "FILTER", "VALUES");
  }

  @Override
  public boolean run(Invocation invocation) {
    JsonNode values = parseValues(invocation.argument(2));
    RemoteCollection collection = invocation.collection(invocation.argument(0));
    String filter = invocation.argument(1);
    ObjectNode request = collection.request().put("filter", filter).set("data", values);
    if (invocation.has("partition")) {
      request.put("partitionName", invocation.required("partition"));
    }
    JsonNode result;
    try {
      result = collection.client().restOnce("entities/update", request);
    } catch (CommandException e) {
      throw ResultRows.withAdvice(e, collection, filter);
    }
    long count = result.path("updateCount").asLong();
    invocation
        .terminal()
        .result(result, "Updated %d row%s.".formatted(count, count == 1 ? "" : "s"));
    return true;
  }

  private static JsonNode parseValues(String text) {
    try {
      if (!text.isBlank() && ExactJson.VERBATIM.read(text) instanceof ObjectNode values) {
        return values;
      }
    } catch (JacksonException e) {
      throw new UsageException(EXPECTED_VALUES + ": " + e.getOriginalMessage());
    }
    throw new UsageException(EXPECTED_VALUES);
  }
}
