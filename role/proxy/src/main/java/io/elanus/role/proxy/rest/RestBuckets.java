package io.elanus.role.proxy.rest;

import static io.elanus.role.proxy.rest.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.api.Bucket;
import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.role.proxy.api.SearchReply;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// `searchAggregation` of a search, and the buckets that answer it.
///
/// Thread-safe: stateless.
final class RestBuckets {
  private static final String KEY = "searchAggregation";

  private RestBuckets() {}

  /// Null when the call wants hits; 1100 for what doesn't go with buckets.
  static @Nullable BucketRequest read(RestCall call) {
    ObjectNode asked = RestCall.object(call.body(), KEY);
    if (asked == null) {
      return null;
    }
    refuse(call.body().has("ids"), "ids and searchAggregation cannot be used simultaneously");
    refuse(call.whole("offset", 0) != 0, "offset is not supported with searchAggregation");
    refuse(
        hasSearchParam(call, "offset"),
        "searchParams.offset is not supported with searchAggregation");
    refuse(
        !call.text("groupingField", "").isEmpty()
            || call.whole("groupSize", 0) != 0
            || call.flag("strictGroupSize", false),
        "groupingField/groupSize/strictGroupSize and searchAggregation cannot be used"
            + " simultaneously");
    refuse(
        hasSearchParam(call, "group_by_field") || hasSearchParam(call, "group_by_fields"),
        "searchParams.group_by_field(s) and searchAggregation cannot be used simultaneously");
    refuse(
        !call.texts("orderByFields").isEmpty(),
        "orderByFields and searchAggregation cannot be used simultaneously");
    return request(asked);
  }

  /// Hits of several searches come in no buckets.
  static void refuseIn(JsonNode hybrid) {
    refuse(
        RestCall.object(hybrid, KEY) != null,
        "searchAggregation is not supported for hybrid search");
  }

  private static boolean hasSearchParam(RestCall call, String key) {
    ObjectNode params = RestCall.object(call.body(), "searchParams");
    if (params == null) {
      return false;
    }
    return params.has(key) || (params.get("params") instanceof ObjectNode inner && inner.has(key));
  }

  private static void refuse(boolean wrong, String why) {
    if (wrong) {
      throw DbException.invalid(why);
    }
  }

  private static BucketRequest request(ObjectNode asked) {
    List<String> fields = RestCall.texts(asked, "fields").stream().map(String::strip).toList();
    refuse(fields.isEmpty(), KEY + ".fields must be non-empty");
    refuse(fields.contains(""), KEY + ".fields must contain non-empty field names");
    long size = whole(asked, "size");
    long searchSize = whole(asked, "searchSize");
    refuse(size <= 0, KEY + ".size must be positive");
    refuse(searchSize < 0, KEY + ".searchSize must be non-negative");
    refuse(
        searchSize > 0 && searchSize < size,
        KEY + ".searchSize must be greater than or equal to size");
    ObjectNode inner = RestCall.object(asked, "subAggregation");
    return new BucketRequest(
        fields,
        size,
        searchSize,
        metrics(asked),
        orders(asked, "order", "key", KEY + ".order"),
        hits(asked),
        inner == null ? null : request(inner));
  }

  private static long whole(ObjectNode object, String key) {
    JsonNode node = object.get(key);
    return node == null || node.isNull() ? 0 : RestCall.whole(key, node);
  }

  private static Map<String, BucketRequest.Metric> metrics(ObjectNode asked) {
    Map<String, BucketRequest.Metric> metrics = new TreeMap<>();
    ObjectNode given = RestCall.object(asked, "metrics");
    if (given != null) {
      given
          .properties()
          .forEach(entry -> {
            String name = entry.getKey().strip();
            refuse(name.isEmpty(), KEY + ".metrics alias must be non-empty");
            metrics.put(
                name,
                new BucketRequest.Metric(
                    text(entry.getValue(), "op", KEY + ".metrics." + name + ".op"),
                    text(entry.getValue(), "fieldName", KEY + ".metrics." + name + ".fieldName")));
          });
    }
    return metrics;
  }

  private static List<BucketRequest.Order> orders(
      ObjectNode object, String member, String key, String where) {
    return RestCall.objects(object, member).stream()
        .map(by ->
            new BucketRequest.Order(
                text(by, key, where + " " + key),
                text(by, "direction", where + " direction"),
                false))
        .toList();
  }

  private static BucketRequest.@Nullable Hits hits(ObjectNode asked) {
    ObjectNode hits = RestCall.object(asked, "topHits");
    if (hits == null) {
      return null;
    }
    long size = whole(hits, "size");
    refuse(size <= 0, KEY + ".topHits.size must be positive");
    return new BucketRequest.Hits(size, orders(hits, "sort", "fieldName", KEY + ".topHits.sort"));
  }

  private static String text(JsonNode object, String key, String what) {
    String text = RestCall.text(object, key, "").strip();
    refuse(text.isEmpty(), what + " must be non-empty");
    return text;
  }

  /// `data` has an object with `buckets` for each query, `aggTopks` their numbers.
  static ObjectNode reply(SearchReply reply, boolean longsAsNumbers) {
    ArrayNode queries = NODES.arrayNode();
    ArrayNode counts = NODES.arrayNode();
    for (List<Bucket> buckets : reply.fields().buckets()) {
      counts.add(buckets.size());
      queries
          .addObject()
          .set("buckets", buckets(buckets, reply.fields().primaryField(), longsAsNumbers));
    }
    ObjectNode members = RestJson.data(queries);
    members.put("cost", 0);
    members.set("aggTopks", counts);
    return members;
  }

  private static ArrayNode buckets(List<Bucket> buckets, String primary, boolean longsAsNumbers) {
    List<JsonNode> out = new ArrayList<>();
    for (Bucket bucket : buckets) {
      ObjectNode one = NODES.objectNode();
      ArrayNode key = one.putArray("key");
      for (Bucket.Value value : bucket.key()) {
        ObjectNode part = key.addObject().put("fieldName", value.name());
        part.set("fieldId", value(value.field().value(), longsAsNumbers));
        part.set("value", value(value.value(), longsAsNumbers));
      }
      one.set("count", value(bucket.count(), longsAsNumbers));
      ObjectNode metrics = one.putObject("metrics");
      bucket.metrics().forEach((name, value) -> metrics.set(name, value(value, longsAsNumbers)));
      ArrayNode hits = one.putArray("hits");
      for (Bucket.Hit hit : bucket.hits()) {
        ObjectNode row = hits.addObject();
        row.set(primary, value(hit.key(), longsAsNumbers));
        row.put("distance", hit.score());
        hit.fields().forEach(field -> row.set(field.name(), value(field.value(), longsAsNumbers)));
      }
      one.set("subGroups", buckets(bucket.inner(), primary, longsAsNumbers));
      out.add(one);
    }
    return NODES.arrayNode().addAll(out);
  }

  private static JsonNode value(@Nullable Object value, boolean longsAsNumbers) {
    return switch (value) {
      case null -> NODES.nullNode();
      case Boolean truth -> NODES.booleanNode(truth);
      case String text -> NODES.stringNode(text);
      case Float number -> NODES.numberNode(number);
      case Double number -> NODES.numberNode(number);
      case Long number -> RowWriter.longNode(number, longsAsNumbers);
      case byte[] json -> NODES.stringNode(new String(json, StandardCharsets.UTF_8));
      default -> NODES.stringNode(value.toString());
    };
  }
}
