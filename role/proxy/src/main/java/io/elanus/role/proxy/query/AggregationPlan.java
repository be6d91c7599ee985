package io.elanus.role.proxy.query;

import io.elanus.base.error.DbException;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.parse.FieldNames;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.role.proxy.read.OrderBy;
import io.elanus.role.proxy.reduce.Aggregation;
import io.elanus.role.proxy.validation.RequestParams;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SequencedMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The validated grouping, aggregation and ordering of a query: `group_by_fields`, the aggregates
/// among its output fields, and `order_by_fields`. Each can name fields, JSON paths and dynamic
/// keys. A group key can also be an array, or `bucket(field, width)`.
///
/// @param groupBy the keys by the names that the client gave them
record AggregationPlan(
    SequencedMap<String, Reduction.Key> groupBy, List<Aggregate> aggregates, List<OrderBy> order) {
  // Whitespace around the field is stripped later; matching it here would cause catastrophic
  // backtracking.
  private static final Pattern AGGREGATE =
      Pattern.compile("(count|sum|avg|min|max)\\s*\\((.+)\\)", Pattern.CASE_INSENSITIVE);

  private static final Pattern BUCKET =
      Pattern.compile("bucket\\s*\\((.*)\\)", Pattern.CASE_INSENSITIVE);

  private static final Pattern WIDTH = Pattern.compile("\\d*+\\.?\\d*+(?<=\\d)(?:[eE][-+]?\\d++)?");

  // Within these limits, a double holds every whole width and the power of ten of a fraction.
  private static final double MIN_WIDTH = 1e-15;
  private static final double MAX_WIDTH = 1e15;

  /// An aggregate output. `name` is the expression as the client wrote it.
  record Aggregate(String name, Aggregation.Metric metric) {}

  /// Returns the plan, or null if the query neither groups, aggregates nor orders its rows.
  static @Nullable AggregationPlan parse(
      Map<String, String> params, List<String> outputs, CollectionSchema schema) {
    SequencedMap<String, Reduction.Key> groupBy = new LinkedHashMap<>();
    for (String name : RequestParams.getList(params, "group_by_fields")) {
      groupBy.put(name.strip(), groupKey(name, schema));
    }
    if (groupBy.values().stream().filter(Reduction.Key::unnests).count() > 1) {
      throw DbException.invalid("group_by_fields can have only one array; send a query for each");
    }
    List<Aggregate> aggregates = new ArrayList<>();
    for (String output : outputs) {
      Aggregate aggregate = parseAggregate(output.strip(), schema);
      if (aggregate != null) {
        aggregates.add(aggregate);
      } else if (!groupBy.isEmpty() && !groupBy.containsKey(output.strip())) {
        throw DbException.invalid(
            "output field " + output + " is neither a group by field nor an aggregate");
      }
    }
    if (!aggregates.isEmpty() && aggregates.size() < outputs.size() && groupBy.isEmpty()) {
      throw DbException.invalid(
          "mixing aggregates with other output fields is not allowed without group_by_fields");
    }
    List<OrderBy> order = OrderBy.parseAll(params, /* errorVerb= */ "must be");
    AggregationPlan plan = new AggregationPlan(groupBy, aggregates, order);
    if (!plan.isGrouped() && order.isEmpty()) {
      return null;
    }
    order.forEach(orderBy -> plan.checkOrderBy(orderBy, schema));
    return plan;
  }

  boolean isGrouped() {
    return !groupBy.isEmpty() || !aggregates.isEmpty();
  }

  /// Returns whether a key needs [io.elanus.wire.meta.ClusterVersion#FACETS].
  boolean hasFacets() {
    return groupBy.values().stream().anyMatch(key -> key.unnests() || key.hasBuckets());
  }

  /// Resolves a field, a JSON path or a dynamic key. Returns null for any other name.
  private static @Nullable FieldRef resolve(String name, CollectionSchema schema) {
    try {
      FieldRef found = FieldNames.resolve(name, schema);
      return found.path().isEmpty() || found.isJson() ? found : null;
    } catch (DbException _) {
      return null;
    }
  }

  private static Reduction.Key groupKey(String name, CollectionSchema schema) {
    Matcher bucket = BUCKET.matcher(name);
    if (bucket.matches()) {
      return bucketKey(name, bucket.group(1), schema);
    }
    Reduction.Key key = keyOf(name, /* bucketWidth= */ 0, schema);
    DataType type = key.field().type();
    if (key.path().isEmpty() && !type.isGroupable() && !key.unnests()) {
      throw DbException.invalid(
          "group by field "
              + name
              + " has unsupported data type "
              + type.wireName()
              + (type.isFloating() ? "; group by ranges with bucket(" + name + ", 10)" : ""));
    }
    return key;
  }

  /// Parses the `arguments` of a key such as `bucket(price, 10)`.
  private static Reduction.Key bucketKey(String name, String arguments, CollectionSchema schema) {
    int comma = arguments.lastIndexOf(',');
    String number = arguments.substring(comma + 1).strip();
    double width = comma >= 0 && WIDTH.matcher(number).matches() ? Double.parseDouble(number) : 0;
    if (width < MIN_WIDTH || width > MAX_WIDTH) {
      throw DbException.invalid(
          name + " needs a field and a width from 1e-15 to 1e15, as in bucket(price, 10)");
    }
    Reduction.Key key = keyOf(arguments.substring(0, comma).strip(), width, schema);
    DataType type = key.valueType();
    if (!type.isInteger() && !type.isFloating()) {
      throw DbException.invalid(name + " needs numbers, but has data type " + type.wireName());
    }
    if (type.isInteger() && width != Math.rint(width)) {
      throw DbException.invalid(name + " needs a whole width, because the field has integers");
    }
    return key;
  }

  private static Reduction.Key keyOf(String name, double bucketWidth, CollectionSchema schema) {
    FieldRef by = resolve(name, schema);
    if (by == null) {
      throw DbException.invalid("field " + name + " not exist");
    }
    return new Reduction.Key(
        by.field(), by.path(), /* descending= */ false, /* nullsFirst= */ false, bucketWidth);
  }

  /// Parses an output such as `sum(price)`. Returns null if it is not an aggregate.
  private static @Nullable Aggregate parseAggregate(String output, CollectionSchema schema) {
    Matcher matcher = AGGREGATE.matcher(output);
    if (schema.field(output) != null || !matcher.matches()) {
      return null;
    }
    String name = matcher.group(1).toLowerCase(Locale.ROOT);
    Aggregation.Function function = Aggregation.Function.valueOf(name.toUpperCase(Locale.ROOT));
    String target = matcher.group(2).strip();
    if (target.equals("*")) {
      if (function != Aggregation.Function.COUNT) {
        throw DbException.invalid(name + "(*) is not supported, only count(*) is allowed");
      }
      return new Aggregate(output, new Aggregation.Metric(function, /* field= */ null));
    }
    FieldRef field = resolve(target, schema);
    if (field == null) {
      throw DbException.invalid(
          "target field " + target + " for aggregation:" + name + " does not exist");
    }
    if (field.path().isEmpty()) {
      Aggregation.checkFunction(function, field.field());
    }
    return new Aggregate(output, new Aggregation.Metric(function, field.field(), field.path()));
  }

  private void checkOrderBy(OrderBy orderBy, CollectionSchema schema) {
    if (isGrouped()) {
      boolean known =
          groupBy.containsKey(orderBy.name())
              || aggregates.stream().anyMatch(aggregate -> aggregate.name.equals(orderBy.name()));
      if (!known) {
        throw DbException.invalid(
            "ORDER BY field '"
                + orderBy.name()
                + "' is not valid: a grouped query can be ordered only by its group-by fields"
                + " and aggregates");
      }
      return;
    }
    FieldRef field = orderBy.resolve(schema);
    if (field.path().isEmpty() && !field.type().isOrderable()) {
      throw DbException.invalid(
          "order_by field '"
              + orderBy.name()
              + "' has type "
              + field.type().wireName()
              + " which is not sortable");
    }
  }
}
