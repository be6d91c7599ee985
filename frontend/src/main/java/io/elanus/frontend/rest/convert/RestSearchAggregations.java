package io.elanus.frontend.rest.convert;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.api.Bucket;
import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.role.proxy.api.SearchResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Parses the `searchAggregation` of a search and renders the resulting buckets.
///
/// Thread-safe.
public final class RestSearchAggregations {
  private static final String MEMBER = "searchAggregation";

  private RestSearchAggregations() {}

  /// Returns the aggregation, or null if the request has none.
  ///
  /// @throws DbException PARAMETER_INVALID if it is malformed or combined with an incompatible
  ///   option
  public static @Nullable BucketRequest read(RestCall call) {
    ObjectNode spec = JsonMembers.getObject(call.body(), MEMBER);
    if (spec == null) {
      return null;
    }
    rejectIf(call.body().has("ids"), "ids and searchAggregation cannot be used simultaneously");
    rejectIf(call.getLong("offset", 0) != 0, "offset is not supported with searchAggregation");
    rejectIf(
        hasSearchParam(call, "offset"),
        "searchParams.offset is not supported with searchAggregation");
    rejectIf(
        !call.getString("groupingField", "").isEmpty()
            || call.getLong("groupSize", 0) != 0
            || call.getBoolean("strictGroupSize", false),
        "groupingField/groupSize/strictGroupSize and searchAggregation cannot be used"
            + " simultaneously");
    rejectIf(
        hasSearchParam(call, "group_by_field") || hasSearchParam(call, "group_by_fields"),
        "searchParams.group_by_field(s) and searchAggregation cannot be used simultaneously");
    rejectIf(
        !call.getStrings("orderByFields").isEmpty(),
        "orderByFields and searchAggregation cannot be used simultaneously");
    return readSpec(spec);
  }

  /// Throws PARAMETER_INVALID if a hybrid search or sub-search has an aggregation.
  public static void rejectInHybridSearch(JsonNode hybrid) {
    rejectIf(
        JsonMembers.getObject(hybrid, MEMBER) != null,
        "searchAggregation is not supported for hybrid search");
  }

  private static boolean hasSearchParam(RestCall call, String key) {
    ObjectNode params = JsonMembers.getObjectOrEmpty(call.body(), "searchParams");
    return params.has(key) || (params.get("params") instanceof ObjectNode inner && inner.has(key));
  }

  private static void rejectIf(boolean condition, String reason) {
    if (condition) {
      throw DbException.invalid(reason);
    }
  }

  private static BucketRequest readSpec(ObjectNode spec) {
    List<String> fields =
        JsonMembers.getStrings(spec, "fields").stream().map(String::strip).toList();
    rejectIf(fields.isEmpty(), MEMBER + ".fields must be non-empty");
    rejectIf(fields.contains(""), MEMBER + ".fields must contain non-empty field names");
    long size = JsonMembers.getLong(spec, "size", 0);
    long searchSize = JsonMembers.getLong(spec, "searchSize", 0);
    rejectIf(size <= 0, MEMBER + ".size must be positive");
    rejectIf(searchSize < 0, MEMBER + ".searchSize must be non-negative");
    rejectIf(
        searchSize > 0 && searchSize < size,
        MEMBER + ".searchSize must be greater than or equal to size");
    ObjectNode inner = JsonMembers.getObject(spec, "subAggregation");
    return new BucketRequest(
        fields,
        size,
        searchSize,
        readMetrics(spec),
        readOrders(spec, "order", "key", MEMBER + ".order"),
        readTopHits(spec),
        inner == null ? null : readSpec(inner));
  }

  private static Map<String, BucketRequest.Metric> readMetrics(ObjectNode spec) {
    Map<String, BucketRequest.Metric> metrics = new TreeMap<>();
    for (var entry : JsonMembers.getObjectOrEmpty(spec, "metrics").properties()) {
      String name = entry.getKey().strip();
      rejectIf(name.isEmpty(), MEMBER + ".metrics alias must be non-empty");
      String path = MEMBER + ".metrics." + name;
      metrics.put(
          name,
          new BucketRequest.Metric(
              nonEmptyString(entry.getValue(), "op", path + ".op"),
              nonEmptyString(entry.getValue(), "fieldName", path + ".fieldName")));
    }
    return metrics;
  }

  /// Reads the sort keys in the array `member`. Each element names its sort key in `key`; `path` is
  /// for error messages.
  private static List<BucketRequest.Order> readOrders(
      ObjectNode object, String member, String key, String path) {
    return JsonMembers.getObjects(object, member).stream()
        .map(order ->
            new BucketRequest.Order(
                nonEmptyString(order, key, path + " " + key),
                nonEmptyString(order, "direction", path + " direction"),
                /* nullsFirst= */ false))
        .toList();
  }

  private static BucketRequest.@Nullable Hits readTopHits(ObjectNode spec) {
    ObjectNode hits = JsonMembers.getObject(spec, "topHits");
    if (hits == null) {
      return null;
    }
    long size = JsonMembers.getLong(hits, "size", 0);
    rejectIf(size <= 0, MEMBER + ".topHits.size must be positive");
    return new BucketRequest.Hits(
        size, readOrders(hits, "sort", "fieldName", MEMBER + ".topHits.sort"));
  }

  private static String nonEmptyString(JsonNode object, String key, String path) {
    String text = JsonMembers.getString(object, key, "").strip();
    rejectIf(text.isEmpty(), path + " must be non-empty");
    return text;
  }

  /// Returns the response: `data` holds one object with `buckets` per query, and `aggTopks` the
  /// bucket counts.
  public static ObjectNode toResponse(SearchResponse response, boolean int64AsNumber) {
    ArrayNode queries = NODES.arrayNode();
    ArrayNode counts = NODES.arrayNode();
    for (List<Bucket> buckets : response.fields().buckets()) {
      counts.add(buckets.size());
      queries
          .addObject()
          .set("buckets", writeBuckets(buckets, response.fields().primaryField(), int64AsNumber));
    }
    return RestJson.withCost(queries).set("aggTopks", counts);
  }

  private static ArrayNode writeBuckets(
      List<Bucket> buckets, String primary, boolean int64AsNumber) {
    List<JsonNode> out = new ArrayList<>();
    for (Bucket bucket : buckets) {
      ObjectNode node = NODES.objectNode();
      ArrayNode key = node.putArray("key");
      for (Bucket.Value value : bucket.key()) {
        ObjectNode part = key.addObject().put("fieldName", value.name());
        part.set("fieldId", writeValue(value.field().value(), int64AsNumber));
        part.set("value", writeValue(value.value(), int64AsNumber));
      }
      node.set("count", writeValue(bucket.count(), int64AsNumber));
      ObjectNode metrics = node.putObject("metrics");
      bucket
          .metrics()
          .forEach((name, value) -> metrics.set(name, writeValue(value, int64AsNumber)));
      ArrayNode hits = node.putArray("hits");
      for (Bucket.Hit hit : bucket.hits()) {
        ObjectNode row = hits.addObject();
        row.set(primary, writeValue(hit.key(), int64AsNumber));
        row.put("distance", hit.score());
        hit.fields()
            .forEach(field -> row.set(field.name(), writeValue(field.value(), int64AsNumber)));
      }
      node.set("subGroups", writeBuckets(bucket.subBuckets(), primary, int64AsNumber));
      out.add(node);
    }
    return NODES.arrayNode().addAll(out);
  }

  private static JsonNode writeValue(@Nullable Object value, boolean int64AsNumber) {
    return switch (value) {
      case null -> NODES.nullNode();
      case Boolean bool -> NODES.booleanNode(bool);
      case String text -> NODES.stringNode(text);
      case Float number -> NODES.numberNode(number);
      case Double number -> NODES.numberNode(number);
      case Long number -> RestRowWriter.longNode(number, int64AsNumber);
      case byte[] json -> NODES.stringNode(new String(json, StandardCharsets.UTF_8));
      default -> NODES.stringNode(value.toString());
    };
  }
}
