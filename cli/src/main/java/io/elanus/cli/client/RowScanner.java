package io.elanus.cli.client;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.frontend.grpc.convert.FieldDataCodec;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.schema.FieldData;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads the rows of a loaded collection in the order of their keys, in pages of a few megabytes.
/// It follows the protocol of the clients' query iterators, so from Milvus 2.5 on and in Elanus all
/// pages come from one snapshot.
///
/// Not thread-safe.
public final class RowScanner {
  private static final int FIRST_PAGE_ROWS = 64;
  private static final int MAX_PAGE_ROWS = 4096;
  private static final long PAGE_BYTES = 4 << 20;

  private final RemoteCollection collection;
  private final List<String> fields;
  private final FieldSchema key;
  private final String zone;
  private int pageRows = FIRST_PAGE_ROWS;
  private long snapshotTs;

  /// Creates a scanner of the stored fields of `definition` that returns timestamps in UTC. In
  /// another zone, a timestamp may fall outside the years 1 to 9999.
  public RowScanner(RemoteCollection collection, CollectionDefinition definition) {
    this(collection, definition, "UTC");
  }

  /// Creates a scanner that uses `zone` for filters and rows; empty for the collection's zone.
  public RowScanner(RemoteCollection collection, CollectionDefinition definition, String zone) {
    this(collection, definition.schema().primaryKey(), definition.storedFields(), zone);
  }

  /// Creates a scanner of `fields`, which include the primary `key`.
  public RowScanner(
      RemoteCollection collection, FieldSchema key, List<String> fields, String zone) {
    this.zone = zone;
    this.collection = collection;
    this.fields = fields;
    this.key = key;
  }

  /// Returns the filter for the keys above `after`, a result of [Page#key], or for all if it is
  /// null.
  public String keysAfter(@Nullable String after) {
    if (after != null) {
      return key.name() + " > " + after;
    }
    // Milvus 2.3 cannot parse the smallest integer.
    return key.type() == DataType.INT64
        ? "(%1$s < 0 or %1$s >= 0)".formatted(key.name())
        : key.name() + " >= \"\"";
  }

  /// Returns the next rows, or null if there are none.
  ///
  /// @param partition empty for all
  /// @param after the last key of the previous page, or null for the first one
  /// @param filter a condition on the rows, or empty
  public @Nullable Page next(String partition, @Nullable String after, String filter) {
    QueryRequest.Builder request =
        collection
            .query(keysAfter(after) + (filter.isEmpty() ? "" : " and (" + filter + ")"))
            .addAllOutputFields(fields)
            .addQueryParams(KeyValuePairs.of("limit", Integer.toString(pageRows)))
            .addQueryParams(KeyValuePairs.of("iterator", "True"))
            .addQueryParams(KeyValuePairs.of("reduce_stop_for_best", "True"))
            .addQueryParams(KeyValuePairs.of(PropertyKeys.TIMEZONE, zone))
            .setGuaranteeTimestamp(snapshotTs);
    if (!partition.isEmpty()) {
      request.addPartitionNames(partition);
    }
    QueryResults results;
    try {
      results =
          collection.client().call(collection.database(), stub -> stub.query(request.build()));
    } catch (CommandException e) {
      if (pageRows == 1 || !String.valueOf(e.getMessage()).contains("maxOutputSize")) {
        throw e;
      }
      // These rows are much larger than expected. Neither server has an error code for that.
      pageRows = Math.ceilDiv(pageRows, 8);
      return next(partition, after, filter);
    }
    snapshotTs = snapshotTs == 0 ? results.getSessionTs() : snapshotTs;
    List<FieldData> data =
        results.getFieldsDataList().stream()
            .filter(field -> fields.contains(field.getFieldName()))
            .toList();
    boolean hasRows =
        data.stream()
            .filter(field -> field.getFieldName().equals(key.name()))
            .anyMatch(field ->
                field.getScalars().getLongData().getDataCount()
                        + field.getScalars().getStringData().getDataCount()
                    > 0);
    if (!hasRows) {
      return null;
    }
    if (data.size() != fields.size()) {
      throw new CommandException(
          "%s returned the fields %s instead of %s"
              .formatted(collection, data.stream().map(FieldData::getFieldName).toList(), fields));
    }
    Page page = Page.of(FieldDataCodec.read(data), key.name());
    pageRows = Math.clamp(PAGE_BYTES * page.rows() / results.getSerializedSize(), 1, MAX_PAGE_ROWS);
    return page;
  }
}
