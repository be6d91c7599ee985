package io.elanus.frontend.rest.convert;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.RestValues;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.TemplateArgument;
import io.elanus.role.proxy.read.AsOf;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.meta.History;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Reads the options that REST queries and searches share.
///
/// Thread-safe.
public final class RestReadOptions {
  /// The `limit` of a search or query that specifies none.
  public static final String DEFAULT_LIMIT = "100";

  private RestReadOptions() {}

  /// Returns the collection, partitions, filter and output fields of a read. `defaultOutputs`
  /// applies if the request names no output fields.
  public static ReadTarget target(RestCall call, String filter, List<String> defaultOutputs) {
    List<String> outputs = call.getStrings("outputFields");
    return new ReadTarget(
        call.database(),
        call.collectionName(),
        partitions(call),
        filter,
        templates(call.body()),
        outputs.isEmpty() ? defaultOutputs : outputs);
  }

  /// Returns `partitionNames`, together with the singular `partitionName` that writes use.
  private static List<String> partitions(RestCall call) {
    List<String> names = new ArrayList<>(call.getStrings("partitionNames"));
    String single = call.getString("partitionName", "");
    if (!single.isEmpty() && !names.contains(single)) {
      names.add(single);
    }
    return names;
  }

  /// Reads `consistencyLevel` and `guaranteeTimestamp`. Without a level, the collection's default
  /// applies.
  public static Consistency consistency(RestCall call) {
    String name = call.getString("consistencyLevel", "");
    long lowerBound = call.getLong("guaranteeTimestamp", 0);
    if (lowerBound < 0) {
      throw DbException.outOfRange("guaranteeTimestamp", lowerBound, 0, Long.MAX_VALUE);
    }
    // STRONG is a placeholder that `useDefault` overrides. The timestamp is passed as a lower
    // bound, so that it applies at every level.
    return new Consistency(
        /* useDefault= */ name.isEmpty(),
        name.isEmpty() ? ConsistencyLevel.STRONG : parseConsistencyLevel(name),
        /* guaranteeTimestamp= */ 0,
        lowerBound);
  }

  /// Returns the level with a case-sensitive name, or throws PARAMETER_INVALID.
  public static ConsistencyLevel parseConsistencyLevel(String name) {
    for (ConsistencyLevel level : ConsistencyLevel.values()) {
      if (level.wireName().equals(name)) {
        return level;
      }
    }
    throw DbException.invalid(
        "consistencyLevel can only be [Strong, Session, Bounded, Eventually, Customized], default: "
            + "Bounded, got "
            + name);
  }

  /// Returns the `filter` of a request or sub-search, which may also be named `expr` as in gRPC.
  public static String filter(JsonNode object) {
    String filter = JsonMembers.getString(object, "filter", "");
    String expr = JsonMembers.getString(object, "expr", "");
    if (!filter.isEmpty() && !expr.isEmpty() && !filter.equals(expr)) {
      throw DbException.invalid("filter and expr are mutually exclusive");
    }
    return filter.isEmpty() ? expr : filter;
  }

  /// Returns a modifiable parameter map with the `timezone` and `ignoreGrowing` of a request or
  /// sub-search, if any.
  public static Map<String, String> filterParams(JsonNode object) {
    Map<String, String> params = new TreeMap<>();
    putIfSet(
        params, PropertyKeys.TIMEZONE, JsonMembers.getString(object, PropertyKeys.TIMEZONE, ""));
    if (JsonMembers.getBoolean(object, "ignoreGrowing", false)) {
      params.put(RequestParams.IGNORE_GROWING, "true");
    }
    return params;
  }

  /// Returns the filter template arguments in the `exprParams` of a request or sub-search.
  public static Map<String, TemplateArgument> templates(JsonNode object) {
    Map<String, TemplateArgument> out = new TreeMap<>();
    // Not every route reads these members, but none may ignore a request for the past.
    Stream.of(
            object.get("asOf"),
            object.path("params").get(History.AS_OF),
            object.path("searchParams").findValue(History.AS_OF),
            travelTimestamp(object.path("params")),
            travelTimestamp(object.path("searchParams")))
        .filter(time -> time != null && !time.isNull())
        .forEach(time -> out.put(History.AS_OF, template(History.AS_OF, time)));
    JsonMembers.getObjectOrEmpty(object, "exprParams")
        .forEachEntry((name, value) -> out.put(name, template(name, value)));
    return out;
  }

  private static @Nullable JsonNode travelTimestamp(JsonNode params) {
    JsonNode time = params.findValue(AsOf.TRAVEL_TIMESTAMP);
    return time == null || AsOf.isUnset(time.toString()) ? null : time;
  }

  private static TemplateArgument template(String name, JsonNode json) {
    // Numbers such as 2.0 and 1e3 count as integers.
    JsonNode node = RestValues.integral(json);
    if (node.isBoolean()) {
      return new TemplateArgument.Bool(node.booleanValue());
    }
    if (node.isIntegralNumber()) {
      return new TemplateArgument.Int64(JsonMembers.asLong("exprParams " + name, node));
    }
    if (node.isNumber()) {
      return new TemplateArgument.Float64(node.doubleValue());
    }
    if (node.isString()) {
      return new TemplateArgument.Text(node.stringValue());
    }
    if (node.isArray()) {
      List<TemplateArgument> values = new ArrayList<>();
      node.forEach(value -> values.add(template(name, value)));
      return new TemplateArgument.ListOf(values);
    }
    throw DbException.invalid(
        "exprParams " + name + " should be a boolean, number, string or array, got " + node);
  }

  /// Sets a parameter unless `value` is empty.
  public static void putIfSet(Map<String, String> params, String key, String value) {
    if (!value.isEmpty()) {
      params.put(key, value);
    }
  }
}
