package io.elanus.frontend.grpc.convert;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.Bucket;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.SearchResponse;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Estimates the heap size in bytes of the protobuf response for a result, before it is built.
///
/// Thread-safe.
public final class ResponseHeapEstimator {
  /// Overhead of a string, byte string or small message, excluding its content.
  private static final int OBJECT_BYTES = 64;

  /// A repeated numeric field grows by half while its old array is still referenced.
  private static final int LIST_GROWTH = 3;

  /// Narrow array elements become 32-bit numbers, and each string element becomes an object.
  private static final int ARRAY_EXPANSION = 8;

  /// The longest UTF-8 encoding of a `char`.
  private static final int MAX_CHAR_BYTES = 3;

  private ResponseHeapEstimator() {}

  /// Returns the estimate for a Query response.
  public static long estimate(QueryResponse response) {
    // Each row's element offsets become a small serialized message.
    return estimateColumns(response.columns())
        + response.elements().stream().mapToLong(offsets -> 64 + 2L * offsets.length).sum();
  }

  /// Returns the estimate for a Search or HybridSearch response. The key and score of each hit
  /// count twice, to allow for the growth of their lists.
  public static long estimate(SearchResponse response) {
    return (long) response.scores().length * (Long.BYTES + Float.BYTES) * 2
        + estimateColumns(response.fields().columns())
        + estimateColumns(response.fields().groups())
        + estimateHighlights(response.fields().highlights())
        + response.fields().buckets().stream()
            .mapToLong(ResponseHeapEstimator::estimateBuckets)
            .sum();
  }

  /// Returns the estimate for a RunAnalyzer response: one message per input string and one per
  /// token.
  public static long estimateTokens(List<List<Token>> results) {
    return results.stream().mapToLong(tokens -> (1L + tokens.size()) * OBJECT_BYTES).sum();
  }

  /// The fragments themselves are shared with the result.
  private static long estimateHighlights(List<SearchResponse.Highlight> highlights) {
    return highlights.stream()
        .mapToLong(field -> 2L * OBJECT_BYTES * field.fragments().size())
        .sum();
  }

  /// Buckets repeat the names of their fields and metrics, and are serialized on the heap.
  private static long estimateBuckets(List<Bucket> buckets) {
    long bytes = 0;
    for (Bucket bucket : buckets) {
      bytes +=
          4 * OBJECT_BYTES + estimateValues(bucket.key()) + estimateBuckets(bucket.subBuckets());
      for (Map.Entry<String, Object> metric : bucket.metrics().entrySet()) {
        bytes += estimateValue(metric.getKey()) + estimateValue(metric.getValue());
      }
      for (Bucket.Hit hit : bucket.hits()) {
        bytes += OBJECT_BYTES + estimateValue(hit.key()) + estimateValues(hit.fields());
      }
    }
    return bytes;
  }

  private static long estimateValues(List<Bucket.Value> values) {
    return values.stream()
        .mapToLong(value -> estimateValue(value.name()) + estimateValue(value.value()))
        .sum();
  }

  /// Counts a value in its message, in the serialized form and in the copy that the response keeps.
  private static long estimateValue(@Nullable Object value) {
    return OBJECT_BYTES
        + switch (value) {
          case String text -> 2L * MAX_CHAR_BYTES * text.length();
          case byte[] bytes -> 3L * bytes.length;
          case null, default -> 0;
        };
  }

  private static long estimateColumns(List<NamedColumn> columns) {
    long bytes = 0;
    for (NamedColumn named : columns) {
      Column column = named.column();
      // Up to four nested messages and a list.
      bytes += 6 * OBJECT_BYTES;
      // Only variable-width columns have offsets. Each of their rows becomes an object.
      if (column.offsets() != null) {
        bytes +=
            (column.type() == DataType.ARRAY ? ARRAY_EXPANSION : 1) * column.sizeBytes()
                + (long) OBJECT_BYTES * column.rows();
      } else if (!column.type().isVector()) {
        bytes += (long) LIST_GROWTH * Long.BYTES * column.rows();
      } else if (!FieldDataWriter.isZeroCopy(column)) {
        bytes += column.sizeBytes();
      }
    }
    return bytes;
  }
}
