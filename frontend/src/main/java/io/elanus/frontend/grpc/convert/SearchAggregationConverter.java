package io.elanus.frontend.grpc.convert;

import com.google.protobuf.ByteString;
import io.elanus.base.error.DbException;
import io.elanus.role.proxy.api.Bucket;
import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.newer.AggBucket;
import io.elanus.wire.proto.newer.AggHit;
import io.elanus.wire.proto.newer.AggHitField;
import io.elanus.wire.proto.newer.BucketKeyEntry;
import io.elanus.wire.proto.newer.MetricValue;
import io.elanus.wire.proto.newer.OrderSpec;
import io.elanus.wire.proto.newer.SearchAggregationSpec;
import io.elanus.wire.proto.newer.SearchRequestPart;
import io.elanus.wire.proto.newer.SearchResultDataPart;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Converts search aggregations from and to protobuf. They were added after Milvus 2.6, so they are
/// carried as unknown fields of the 2.6 messages.
///
/// Thread-safe.
final class SearchAggregationConverter {
  private SearchAggregationConverter() {}

  /// Returns the aggregation of a search, or null if it has none.
  ///
  /// @throws DbException PARAMETER_INVALID if the unknown fields are malformed
  static @Nullable BucketRequest read(SearchRequest request) {
    SearchRequestPart part =
        NestedMessages.parse(
            SearchRequestPart.parser(),
            request.getUnknownFields().toByteString(),
            "search request");
    return part.hasSearchAggregation() ? read(part.getSearchAggregation()) : null;
  }

  private static BucketRequest read(SearchAggregationSpec spec) {
    Map<String, BucketRequest.Metric> metrics = new TreeMap<>();
    spec.getMetricsMap()
        .forEach((name, metric) ->
            metrics.put(name, new BucketRequest.Metric(metric.getOp(), metric.getFieldName())));
    return new BucketRequest(
        List.copyOf(spec.getFieldsList()),
        spec.getSize(),
        spec.getSearchSize(),
        metrics,
        readOrders(spec.getOrderList()),
        spec.hasTopHits()
            ? new BucketRequest.Hits(
                spec.getTopHits().getSize(), readOrders(spec.getTopHits().getSortList()))
            : null,
        spec.hasSubAggregation() ? read(spec.getSubAggregation()) : null);
  }

  private static List<BucketRequest.Order> readOrders(List<OrderSpec> specs) {
    return specs.stream()
        .map(order ->
            new BucketRequest.Order(order.getKey(), order.getDirection(), order.getNullFirst()))
        .toList();
  }

  /// Writes the buckets of all queries as one flat list, with the count per query in `agg_topks`.
  static void write(List<List<Bucket>> buckets, SearchResultDataPart.Builder out) {
    for (List<Bucket> queryBuckets : buckets) {
      out.addAggTopks(queryBuckets.size());
      queryBuckets.forEach(bucket -> out.addAggBuckets(writeBucket(bucket)));
    }
  }

  private static AggBucket writeBucket(Bucket bucket) {
    AggBucket.Builder out = AggBucket.newBuilder().setCount(bucket.count());
    bucket.key().forEach(value -> out.addKey(writeKey(value)));
    bucket.metrics().forEach((name, value) -> out.putMetrics(name, writeMetric(value)));
    bucket.hits().forEach(hit -> out.addHits(writeHit(hit)));
    bucket.subBuckets().forEach(inner -> out.addSubGroups(writeBucket(inner)));
    return out.build();
  }

  private static BucketKeyEntry writeKey(Bucket.Value value) {
    BucketKeyEntry.Builder out =
        BucketKeyEntry.newBuilder().setFieldId(value.field().value()).setFieldName(value.name());
    switch (value.value()) {
      case null -> {}
      case Boolean bool -> out.setBoolVal(bool);
      case String text -> out.setStringVal(text);
      case Object number -> out.setIntVal((Long) number);
    }
    return out.build();
  }

  private static MetricValue writeMetric(Object value) {
    MetricValue.Builder out = MetricValue.newBuilder();
    switch (value) {
      case Long number -> out.setIntVal(number);
      case Boolean bool -> out.setBoolVal(bool);
      case String text -> out.setStringVal(text);
      default -> out.setDoubleVal(((Number) value).doubleValue());
    }
    return out.build();
  }

  private static AggHit writeHit(Bucket.Hit hit) {
    AggHit.Builder out = AggHit.newBuilder().setScore(hit.score());
    if (hit.key() instanceof Long key) {
      out.setIntPk(key);
    } else {
      out.setStrPk((String) hit.key());
    }
    hit.fields().forEach(value -> out.addFields(writeField(value)));
    return out.build();
  }

  private static AggHitField writeField(Bucket.Value value) {
    AggHitField.Builder out =
        AggHitField.newBuilder().setFieldId(value.field().value()).setFieldName(value.name());
    switch (value.value()) {
      case null -> {}
      case Boolean bool -> out.setBoolVal(bool);
      case Float number -> out.setFloatVal(number);
      case Double number -> out.setDoubleVal(number);
      case String text -> out.setStringVal(text);
      case byte[] bytes -> out.setBytesVal(ByteString.copyFrom(bytes));
      case Object number -> out.setIntVal((Long) number);
    }
    return out.build();
  }
}
