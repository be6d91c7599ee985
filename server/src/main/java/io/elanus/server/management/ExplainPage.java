package io.elanus.server.management;

import static io.elanus.server.management.Html.escape;

import io.elanus.base.time.HybridTs;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Renders a form for a search or query and the execution steps of the submitted request. The
/// request goes through the REST handler with the caller's headers, so it is authorized as usual.
/// Result rows are counted but not displayed.
///
/// Thread-safe.
final class ExplainPage {
  private static final JsonMapper JSON = JsonMapper.builder().build();

  private record Field(String name, String label) {}

  private static final List<Field> FIELDS =
      List.of(
          new Field("db", "database"),
          new Field("collection", "collection"),
          new Field("filter", "filter"),
          new Field("vector", "query vector, such as [0.1, 0.2], or query text"),
          new Field("key", "or the primary key of the query vector"),
          new Field("field", "vector field, if the collection has several"),
          new Field("limit", "limit"),
          new Field("consistency", "consistency: Strong, Bounded, Eventually"));

  private final HttpHandler rest;

  /// Creates a page that sends its requests to `rest`, the handler of `/v2/vectordb`.
  ExplainPage(HttpHandler rest) {
    this.rest = rest;
  }

  CompletableFuture<HttpReply> handle(HttpCall call) {
    StringBuilder html = Html.begin("Elanus: explain a read", /* refreshSeconds= */ 0);
    html.append("<p><a href=\"/\">status</a></p>\n");
    appendForm(html, call.query());
    if (parameter(call, "collection").isEmpty()) {
      return CompletableFuture.completedFuture(HttpReply.html(Html.end(html)));
    }
    return rest.handle(toRestCall(call))
        .thenApply(response -> {
          appendResult(html, summary(response));
          return HttpReply.html(Html.end(html));
        });
  }

  /// Returns the response with its rows, which can be large, replaced by their count.
  private static JsonNode summary(HttpReply response) {
    ObjectNode summary = JSON.createObjectNode();
    try (JsonParser parser = JSON.createParser(response.openBody())) {
      parser.nextToken();
      for (String name = parser.nextName(); name != null; name = parser.nextName()) {
        if (parser.nextToken() == JsonToken.START_ARRAY && name.equals("data")) {
          int rows = 0;
          for (; parser.nextToken() != JsonToken.END_ARRAY; rows++) {
            parser.skipChildren();
          }
          summary.put("rows", rows);
        } else {
          summary.set(name, parser.readValueAsTree());
        }
      }
    }
    return summary;
  }

  private static String parameter(HttpCall call, String name) {
    return call.query().getOrDefault(name, "").strip();
  }

  private static void appendForm(StringBuilder html, Map<String, String> values) {
    html.append("<form action=\"/explain\">\n");
    for (Field field : FIELDS) {
      html.append("<label>")
          .append(escape(field.label))
          .append("<input name=\"")
          .append(field.name)
          .append("\" value=\"")
          .append(escape(values.getOrDefault(field.name, "")))
          .append("\"></label>\n");
    }
    html.append("<button>explain</button>\n</form>\n");
  }

  /// Converts the form to a REST search if it has a vector or a primary key, and otherwise to a
  /// query.
  private static HttpCall toRestCall(HttpCall call) {
    ObjectNode body = JSON.createObjectNode();
    body.put("explain", true);
    Map<String, String> members = new TreeMap<>();
    members.put("dbName", parameter(call, "db"));
    members.put("collectionName", parameter(call, "collection"));
    members.put("filter", parameter(call, "filter"));
    members.put("annsField", parameter(call, "field"));
    members.put("limit", parameter(call, "limit"));
    members.put("consistencyLevel", parameter(call, "consistency"));
    members.values().removeIf(String::isEmpty);
    members.forEach(body::put);
    String vector = parameter(call, "vector");
    String key = parameter(call, "key");
    if (!vector.isEmpty()) {
      body.putArray("data").add(vector(vector));
    }
    if (!key.isEmpty()) {
      body.putArray("ids").add(key);
    }
    boolean isSearch = !vector.isEmpty() || !key.isEmpty();
    return new HttpCall(
        "POST",
        "/v2/vectordb/entities/" + (isSearch ? "search" : "query"),
        Map.of(),
        call.headers(),
        JSON.writeValueAsBytes(body),
        call.context());
  }

  /// Parses a JSON array or object as a vector, and treats anything else as query text.
  private static JsonNode vector(String text) {
    try {
      JsonNode node = JSON.readTree(text);
      if (node.isContainer()) {
        return node;
      }
    } catch (JacksonException e) {
      return JSON.getNodeFactory().stringNode(text); // Query text is not JSON.
    }
    return JSON.getNodeFactory().stringNode(text);
  }

  private static void appendResult(StringBuilder html, JsonNode response) {
    JsonNode steps = response.get("explain");
    if (steps == null) {
      html.append("<h2>Rejected</h2>\n<p>")
          .append(escape(text(response, "message")))
          .append("</p>\n");
      return;
    }
    long totalUs = Math.max(1, number(steps, "us"));
    html.append("<h2>")
        .append(response.path("rows").asInt(0))
        .append(" rows in ")
        .append(milliseconds(totalUs))
        .append("</h2>\n<div><table>\n")
        .append("<tr><th>step</th><th>details</th><th>duration</th><th>timeline</th></tr>\n");
    appendStep(html, steps, 0, totalUs);
    html.append("</table></div>\n");
  }

  /// Appends a table row for `step` and, indented, for its children. A step is a trace span: `step`
  /// is its name, `startUs` and `us` are its start and duration in microseconds, and `steps` are
  /// its children.
  private static void appendStep(StringBuilder html, JsonNode step, int depth, long totalUs) {
    long us = number(step, "us");
    html.append("<tr><td style=\"padding-left:")
        .append(depth * 1.5)
        .append("rem\">")
        .append(escape(title(step)))
        .append("</td><td>")
        .append(escape(details(step)))
        .append("</td><td class=\"n\">")
        .append(milliseconds(us))
        .append("</td><td style=\"width:12rem\"><div class=\"bar\" style=\"margin-left:")
        .append(percent(number(step, "startUs"), totalUs))
        .append("%;width:")
        .append(percent(us, totalUs))
        .append("%\"></div></td></tr>\n");
    for (JsonNode inner : step.path("steps")) {
      appendStep(html, inner, depth + 1, totalUs);
    }
  }

  private static String title(JsonNode step) {
    String name = text(step, "step");
    return switch (name) {
      case "Read" -> "total";
      case "Delegator-Search", "Delegator-Query" -> "shard " + text(step, "message.vchannel");
      case "Delegator-waitTSafe" -> "wait for ServiceTime";
      case "Delegator-Merge" -> "merge, fetch output fields";
      case "Segment-Search", "Segment-Query" ->
          text(step, "segment.state") + " segment " + text(step, "segment");
      default -> name;
    };
  }

  private static String details(JsonNode step) {
    String description =
        switch (text(step, "step")) {
          case "Delegator-Search", "Delegator-Query" -> describeShard(step);
          case "Delegator-waitTSafe" -> describeWait(step);
          case "Segment-Search", "Segment-Query" -> describeSegment(step);
          default -> attributes(step);
        };
    String failure = text(step, "failure");
    return failure.isEmpty() ? description : description + " — failed: " + failure;
  }

  private static String describeShard(JsonNode step) {
    String filter = text(step, "filter");
    String skipped = text(step, "segments.skipped");
    return (filter.isEmpty() ? "all rows" : "filter " + filter)
        + (skipped.isEmpty() ? "" : "; pruned " + skipped + " more segments");
  }

  private static String describeWait(JsonNode step) {
    HybridTs guaranteeTs = new HybridTs(number(step, "guarantee.timetick"));
    HybridTs serviceTime = new HybridTs(number(step, "service.timetick"));
    return String.format(
        Locale.ROOT,
        "%s: guarantee timestamp %s, ServiceTime %s (%,d ms behind)",
        text(step, "message.vchannel"),
        Long.toUnsignedString(guaranteeTs.value()),
        Long.toUnsignedString(serviceTime.value()),
        guaranteeTs.physicalMs() - serviceTime.physicalMs());
  }

  private static String describeSegment(JsonNode step) {
    StringBuilder description = new StringBuilder();
    description.append(text(step, "rows.passed")).append(" of ").append(text(step, "rows"));
    description.append(" rows passed");
    String plan = text(step, "filter.plan");
    if (!plan.isEmpty()) {
      description.append("; filter by ").append(plan);
    }
    String index = text(step, "index");
    if (!index.isEmpty()) {
      description.append("; vector index ").append(index);
    }
    String indexed = text(step, "rows.indexed");
    if (!indexed.isEmpty()) {
      description.append("; ").append(indexed).append(" vectors are quantized");
    }
    return description.toString();
  }

  /// Formats the attributes of a step that has no dedicated description.
  private static String attributes(JsonNode step) {
    StringBuilder attributes = new StringBuilder();
    step.properties()
        .forEach(attribute -> {
          boolean isStructural =
              attribute.getValue() instanceof ArrayNode
                  || List.of("step", "startUs", "us", "failure").contains(attribute.getKey());
          if (!isStructural) {
            attributes
                .append(attributes.isEmpty() ? "" : "; ")
                .append(attribute.getKey())
                .append(' ');
            attributes.append(text(step, attribute.getKey()));
          }
        });
    return attributes.toString();
  }

  private static String text(JsonNode object, String key) {
    @Nullable JsonNode value = object.get(key);
    return value == null ? "" : value.asString();
  }

  private static long number(JsonNode object, String key) {
    return object.path(key).asLong(0);
  }

  private static String milliseconds(long us) {
    return String.format(Locale.ROOT, "%,.2f ms", us / 1000.0);
  }

  private static long percent(long part, long whole) {
    return Math.clamp(100 * part / whole, 0, 100);
  }
}
