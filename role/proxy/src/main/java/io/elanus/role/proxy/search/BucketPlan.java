package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.reduce.Aggregation;
import io.elanus.role.proxy.reduce.BucketTree;
import io.elanus.role.proxy.validation.RequestParams;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A validated search aggregation.
///
/// A search aggregation ([BucketRequest]) returns nested buckets of hits instead of a ranked list.
/// It runs as one grouping search, with a group per combination of the levels' keys.
///
/// @param levels the aggregation levels, outermost first
/// @param grouping groups the hits by the fields of all levels together
/// @param groups the number of such groups to retrieve per query
record BucketPlan(List<BucketTree.Level> levels, GroupPlan grouping, int groups) {
  private static final int MAX_LEVELS = 4;

  /// Maximum number of hits over all queries.
  private static final long MAX_ENTRIES = 10_000;

  /// Returns the plan, or null if the request has no aggregation. Throws if the aggregation is
  /// invalid.
  static @Nullable BucketPlan parse(SearchRequest request, CollectionSchema schema, int nq) {
    BucketRequest requested = request.buckets();
    if (requested == null) {
      return null;
    }
    rejectIncompatibleOptions(request);
    List<BucketTree.Level> levels = new ArrayList<>();
    List<FieldSchema> fields = new ArrayList<>();
    long groups = 1;
    int size = 1;
    for (BucketRequest current = requested; current != null; current = current.subAggregation()) {
      if (levels.size() == MAX_LEVELS) {
        throw DbException.invalid(
            "search_aggregation nesting exceeds max " + MAX_LEVELS + " levels");
      }
      BucketTree.Level level = parseLevel(current, fields, schema);
      levels.add(level);
      groups = clamp(groups * searchSize(current));
      size = Math.max(size, level.hits());
    }
    if (clamp(groups * size) * nq > MAX_ENTRIES) {
      throw DbException.invalid("number of search_aggregation result entries is too large");
    }
    return new BucketPlan(levels, new GroupPlan(GroupPlan.keyOf(fields), size), (int) groups);
  }

  /// Caps a count just above the limit, so that multiplying two counts cannot overflow.
  private static long clamp(long number) {
    return Math.min(number, MAX_ENTRIES + 1);
  }

  private static void rejectIncompatibleOptions(SearchRequest request) {
    for (String other : List.of("group_by_field", "group_by_fields", "order_by_fields")) {
      if (!RequestParams.getString(request.params(), other).isBlank()) {
        throw DbException.invalid(other + " and search_aggregation cannot be used simultaneously");
      }
    }
    if (request.highlighter() != null) {
      throw DbException.invalid("highlighter and search_aggregation cannot be used simultaneously");
    }
    if (request.keys() != null) {
      throw DbException.invalid("ids and search_aggregation cannot be used simultaneously");
    }
    if (!request.functionScore().isEmpty()) {
      throw DbException.invalid("rerank functions are not supported with search_aggregation");
    }
    if (!Ranking.candidatesIn(request.params()).isEmpty()) {
      throw DbException.invalid(
          PropertyKeys.CANDIDATES + " is not supported with search_aggregation");
    }
    if (RequestParams.getBoolean(request.params(), "iterator")) {
      throw DbException.invalid("search iterator is not supported with search_aggregation");
    }
    Long offset = RequestParams.getLong(request.params(), "offset");
    if (offset != null && offset > 0) {
      throw DbException.invalid("offset is not supported with search_aggregation");
    }
  }

  /// Returns the number of candidate buckets to retrieve for a level, which is at least the number
  /// returned.
  private static long searchSize(BucketRequest requested) {
    long size = Math.max(1, requested.size());
    if (requested.size() < 0 || requested.searchSize() < 0) {
      throw DbException.invalid("search_aggregation size and search_size must be non-negative");
    }
    if (requested.searchSize() != 0 && requested.searchSize() < size) {
      throw DbException.invalid(
          "search_aggregation search_size must be greater than or equal to size");
    }
    return clamp(Math.max(size, requested.searchSize()));
  }

  private static BucketTree.Level parseLevel(
      BucketRequest requested, List<FieldSchema> usedFields, CollectionSchema schema) {
    if (requested.fields().isEmpty()) {
      throw DbException.invalid("group_by level has no fields");
    }
    List<FieldSchema> fields = new ArrayList<>();
    for (String name : requested.fields()) {
      FieldSchema field = resolveField(name, schema, "group_by field");
      if (field.type() == DataType.FLOAT || field.type() == DataType.DOUBLE) {
        throw DbException.invalid(
            "group_by field \""
                + name
                + "\": FLOAT / DOUBLE fields are not supported with search_aggregation");
      }
      GroupPlan.checkType(field.type());
      if (usedFields.contains(field)) {
        throw DbException.invalid("duplicated group_by field \"" + name + "\"");
      }
      usedFields.add(field);
      fields.add(field);
    }
    Map<String, Aggregation.Metric> metrics = new TreeMap<>();
    requested
        .metrics()
        .forEach((name, metric) -> metrics.put(name, parseMetric(name, metric, schema)));
    List<BucketTree.Order> order = new ArrayList<>();
    for (BucketRequest.Order by : requested.order()) {
      String key = by.key().strip();
      if (!key.equals(BucketTree.BY_COUNT)
          && !key.equals(BucketTree.BY_KEY)
          && !metrics.containsKey(key)) {
        throw DbException.invalid(
            "order key \"" + key + "\" is neither reserved key nor metric alias");
      }
      order.add(new BucketTree.Order(key, isDescending(by)));
    }
    BucketRequest.Hits hits = requested.hits();
    return new BucketTree.Level(
        fields,
        (int) clamp(Math.max(1, requested.size())),
        metrics,
        order,
        hits == null ? 0 : topHitsSize(hits),
        hits == null ? List.of() : parseSort(hits, schema));
  }

  private static int topHitsSize(BucketRequest.Hits hits) {
    if (hits.size() < 0) {
      throw DbException.invalid("top_hits size must be non-negative");
    }
    return (int) clamp(Math.max(1, hits.size()));
  }

  private static List<BucketTree.Sort> parseSort(BucketRequest.Hits hits, CollectionSchema schema) {
    List<BucketTree.Sort> sort = new ArrayList<>();
    for (BucketRequest.Order by : hits.sort()) {
      String name = by.key().strip();
      if (name.contains("[")) {
        throw DbException.invalid("top_hits.sort JSON path is not yet supported: \"" + name + "\"");
      }
      FieldSchema field =
          name.equals(BucketTree.SCORE.name())
              ? BucketTree.SCORE
              : resolveField(name, schema, "top_hits.sort field");
      if (!field.type().isOrderable()) {
        throw DbException.invalid(
            "top_hits.sort field \"" + name + "\" has type " + field.type().wireName());
      }
      sort.add(new BucketTree.Sort(field, isDescending(by), by.nullsFirst()));
    }
    return sort;
  }

  private static Aggregation.Metric parseMetric(
      String name, BucketRequest.Metric requested, CollectionSchema schema) {
    if (name.isBlank()) {
      throw DbException.missing("metric alias cannot be empty");
    }
    String source = requested.field().strip();
    Aggregation.Function function =
        switch (requested.function().strip().toLowerCase(Locale.ROOT)) {
          case "count" -> Aggregation.Function.COUNT;
          case "sum" -> Aggregation.Function.SUM;
          case "avg" -> Aggregation.Function.AVG;
          case "min" -> Aggregation.Function.MIN;
          case "max" -> Aggregation.Function.MAX;
          default ->
              throw DbException.invalid("unsupported metric op \"" + requested.function() + "\"");
        };
    if (source.equals("*")) {
      if (function != Aggregation.Function.COUNT) {
        throw DbException.invalid("field_name '*' only supports count op");
      }
      return new Aggregation.Metric(function, /* field= */ null);
    }
    if (source.equals(BucketTree.SCORE.name())) {
      return new Aggregation.Metric(function, BucketTree.SCORE);
    }
    FieldSchema field = resolveField(source, schema, "metric field");
    Aggregation.checkFunction(function, field);
    return new Aggregation.Metric(function, field);
  }

  private static boolean isDescending(BucketRequest.Order order) {
    return switch (order.direction().strip().toLowerCase(Locale.ROOT)) {
      case "", "desc" -> true;
      case "asc" -> false;
      default -> throw DbException.invalid("direction must be asc or desc");
    };
  }

  /// Returns a field that is neither JSON nor dynamic. `use` describes its role in error messages.
  private static FieldSchema resolveField(String supplied, CollectionSchema schema, String use) {
    String name = supplied.strip();
    int bracket = name.indexOf('[');
    FieldSchema field = schema.field(bracket < 0 ? name : name.substring(0, bracket));
    if (field == null) {
      field = schema.dynamicField();
    }
    if (field == null) {
      throw DbException.invalid(
          "invalid " + use + " \"" + name + "\": field \"" + name + "\" not found in schema");
    }
    if (field.type() == DataType.JSON) {
      throw DbException.invalid(
          use
              + " \""
              + name
              + "\": JSON / dynamic fields are not yet supported with search_aggregation");
    }
    return field;
  }

  /// Returns the fields needed for outputs, metrics and sorting. Rejects vector and array outputs,
  /// which a bucket cannot hold.
  List<FieldId> fieldsToFetch(OutputPlan outputs) {
    List<FieldId> fields = outputs.fieldIds();
    for (FieldSchema field : outputs.fields()) {
      if (field.type().isVector() || field.type() == DataType.ARRAY) {
        throw DbException.invalid(
            "output field "
                + field.name()
                + " of type "
                + field.type().wireName()
                + " is not supported with search_aggregation");
      }
    }
    for (BucketTree.Level level : levels) {
      level.metrics().values().forEach(metric -> add(fields, metric.field()));
      level.sort().forEach(sort -> add(fields, sort.field()));
    }
    return fields;
  }

  private static void add(List<FieldId> fields, @Nullable FieldSchema field) {
    if (field != null && !field.equals(BucketTree.SCORE) && !fields.contains(field.id())) {
      fields.add(field.id());
    }
  }
}
