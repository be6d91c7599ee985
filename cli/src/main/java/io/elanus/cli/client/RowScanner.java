package io.elanus.cli.client;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.frontend.grpc.convert.FieldDataCodec;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.proto.common.ConsistencyLevel;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.elanus.wire.proto.schema.FieldData;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads the rows of a loaded collection in the order of their keys, in pages of a few megabytes.
/// It follows the protocol of the clients' query iterators, so from Milvus 2.5 on and in Elanus all
/// pages come from one snapshot.
///
/// Not thread-safe.
public final class RowScanner {
  private static final int FIRST_PAGE_ROWS = 64;
  private static final int MAX_PAGE_ROWS = 16_384;
  private static final long PAGE_BYTES = 4 << 20;
  private static final int MAX_OPEN_ATTEMPTS = 5;

  /// Receives rows of a partition.
  public interface Sink<E extends Exception> {
    void accept(String partition, Page rows) throws E;
  }

  private final RemoteCollection collection;
  private final List<String> fields;
  private final FieldSchema key;
  private final String zone;
  private int pageRows = FIRST_PAGE_ROWS;
  private int maxPageRows = MAX_PAGE_ROWS;
  private long snapshotTs;

  /// For a server without snapshots, the time up to which every page must include the writes.
  private long guaranteeTs;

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

  /// Fixes the snapshot of all pages. Throws [CommandException] if an Elanus server reports an
  /// unfinished import or restore job, whose rows the pages would omit.
  public RowScanner open() {
    // The second query finds a job that began between the first one's check and its snapshot.
    // A server without snapshots reports no jobs either.
    for (int i = 0; i < (snapshotTs == 0 ? 1 : 2); i++) {
      query(
          request(keysAfter(null), /* limit= */ 1)
              .addOutputFields(key.name())
              .addQueryParams(KeyValuePairs.of(ImportStatus.REQUIRE_NO_JOBS, "true")));
    }
    return this;
  }

  /// Like [#open], but begins anew, and lets later reads omit the writes after this call even if
  /// the server has no snapshots. Milvus would otherwise delay each until its next time tick.
  public RowScanner reopen() {
    for (int attempt = 1; ; attempt++) {
      refresh();
      long now = collection.allocTimestamp();
      try {
        open();
        guaranteeTs = snapshotTs == 0 ? now : 0;
        return this;
      } catch (CommandException e) {
        // A partition was dropped between the two queries.
        if (!e.is(ErrorCode.INCONSISTENT_REQUERY) || attempt == MAX_OPEN_ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  /// Makes the next page see all acknowledged writes, and begin a new snapshot.
  public void refresh() {
    snapshotTs = 0;
    guaranteeTs = 0;
  }

  /// Returns the number of rows, including those that share a key, after at least the writes that
  /// the pages see. The arguments are those of [#next].
  public long countRows(String partition, String filter) {
    return collection.count(
        query(filter).addAllPartitionNames(partition.isEmpty() ? List.of() : List.of(partition)));
  }

  /// Like [#countRows], for the rows outside growing segments. An upsert of one lowers the number.
  public long countSealedRows() {
    return collection.count(query("").addQueryParams(KeyValuePairs.of("ignore_growing", "true")));
  }

  /// Passes the rows of `partitions`, which must be all that exist, to `sink`. The rows that a key
  /// has in several partitions are passed oldest first, so that inserting them keeps their order.
  ///
  /// @param onlyShared whether to omit the keys that are in only one partition
  public <E extends Exception> void scan(
      List<String> partitions, String filter, boolean onlyShared, Sink<E> sink) throws E {
    boolean sharesKeys =
        partitions.size() > 1
            && partitions.stream().mapToLong(each -> keysOnly().countKeys(each, filter)).sum()
                > keysOnly().countKeys(/* partition= */ "", filter);
    RowScanner reader = onlyShared ? keysOnly() : this;
    for (int i = 0; i < partitions.size() && (sharesKeys || !onlyShared); i++) {
      String partition = partitions.get(i);
      for (Page page = reader.next(partition, /* after= */ null, filter);
          page != null;
          page = reader.next(partition, page.lastKey(), filter)) {
        BitSet own = new BitSet();
        own.set(0, page.rows());
        if (sharesKeys) {
          // The first partition that has a key passes on all its rows.
          KeyOrder order = new KeyOrder(this, page, filter);
          own.andNot(order.find(partitions.subList(0, i), own));
          BitSet shared = order.find(partitions.subList(i + 1, partitions.size()), own);
          order.replay(partitions.subList(i, partitions.size()), shared, sink);
          own.andNot(shared);
        }
        if (!onlyShared && !own.isEmpty()) {
          sink.accept(partition, sharesKeys ? page.take(own) : page);
        }
      }
    }
  }

  /// Returns a scanner of only the primary keys in the same snapshot.
  public RowScanner keysOnly() {
    return select(List.of(key.name()));
  }

  /// Returns a scanner of `selected` fields, which include the primary key, in the same snapshot.
  public RowScanner select(List<String> selected) {
    RowScanner other = new RowScanner(collection, key, selected, zone);
    other.snapshotTs = snapshotTs;
    other.guaranteeTs = guaranteeTs;
    return other;
  }

  /// Returns the number of distinct keys; the arguments are those of [#next].
  public long countKeys(String partition, String filter) {
    long rows = 0;
    for (Page page = next(partition, /* after= */ null, filter);
        page != null;
        page = next(partition, page.lastKey(), filter)) {
      rows += page.rows();
    }
    return rows;
  }

  /// Lazily reads the newest row in `partitions` of each of `keys`, which are results of
  /// [Page#key].
  Iterable<Page> pages(List<String> partitions, List<String> keys, String filter) {
    String both =
        Page.keyFilter(key.name(), keys) + (filter.isEmpty() ? "" : " and (" + filter + ")");
    return () ->
        Stream.iterate(
                next(partitions, /* after= */ null, both),
                Objects::nonNull,
                page -> next(partitions, page.lastKey(), both))
            .iterator();
  }

  private QueryRequest.Builder query(String filter) {
    return collection
        .query(filter)
        .setConsistencyLevel(guaranteeTs == 0 ? ConsistencyLevel.Strong : ConsistencyLevel.Session)
        .setGuaranteeTimestamp(guaranteeTs);
  }

  private QueryRequest.Builder request(String filter, int limit) {
    return query(filter)
        .addQueryParams(KeyValuePairs.of("limit", Integer.toString(limit)))
        .addQueryParams(KeyValuePairs.of("iterator", "True"))
        .addQueryParams(KeyValuePairs.of("reduce_stop_for_best", "True"))
        .addQueryParams(KeyValuePairs.of(PropertyKeys.TIMEZONE, zone))
        .setGuaranteeTimestamp(guaranteeTs == 0 ? snapshotTs : guaranteeTs);
  }

  private QueryResults query(QueryRequest.Builder request) {
    QueryResults results =
        collection.client().call(collection.database(), stub -> stub.query(request.build()));
    snapshotTs = snapshotTs == 0 ? results.getSessionTs() : snapshotTs;
    return results;
  }

  /// Returns the next rows, or null if there are none.
  ///
  /// @param partition empty for all
  /// @param after the last key of the previous page, or null for the first one
  /// @param filter a condition on the rows, or empty
  public @Nullable Page next(String partition, @Nullable String after, String filter) {
    return next(partition.isEmpty() ? List.of() : List.of(partition), after, filter);
  }

  private @Nullable Page next(List<String> partitions, @Nullable String after, String filter) {
    QueryRequest.Builder request =
        request(keysAfter(after) + (filter.isEmpty() ? "" : " and (" + filter + ")"), pageRows)
            .addAllOutputFields(fields)
            .addAllPartitionNames(partitions);
    QueryResults results;
    try {
      results = query(request);
    } catch (CommandException e) {
      // Neither server has error codes for its limits.
      boolean isTooMany = String.valueOf(e.getMessage()).contains("max query result window");
      boolean isTooLarge = String.valueOf(e.getMessage()).contains("maxOutputSize");
      if (pageRows == 1 || !(isTooMany || isTooLarge)) {
        throw e;
      }
      pageRows = Math.ceilDiv(pageRows, isTooMany ? 2 : 8);
      maxPageRows = isTooMany ? pageRows : maxPageRows;
      return next(partitions, after, filter);
    }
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
    if (after != null && !page.isAfter(after)) {
      throw new CommandException(
          "%s returned the key %s when it was asked for those above %s"
              .formatted(collection, page.key(page.keyOrder()[0]), after));
    }
    // Milvus applies the limit to each segment, so a page can have many times as many rows.
    long requested = Math.min(page.rows(), pageRows);
    pageRows = Math.clamp(PAGE_BYTES * requested / results.getSerializedSize(), 1, maxPageRows);
    return page;
  }
}
