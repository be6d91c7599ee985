package io.elanus.server.rpc;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.QueryNodeService.ReadSnapshot;
import io.elanus.wire.service.QueryNodeService.RowRef;
import io.elanus.wire.service.QueryNodeService.SearchSegments;
import io.elanus.wire.service.QueryNodeService.SegmentHits;
import io.elanus.wire.service.ReadRequest.Guarantee;
import io.elanus.wire.service.ReadRequest.Scope;
import io.elanus.wire.service.ReadRequest.Search;
import io.elanus.wire.service.ReadResponse.Cost;
import io.elanus.wire.service.ReadResponse.Hits;
import io.elanus.wire.service.ReadResponse.Wait;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// A binary form of the four records of a search without grouping or boosting. Their JSON took an
/// eighth of a cluster's CPU time per search. Members follow in declaration order, as described in
/// `docs/internals/format/internal-rpc.md`.
final class SearchCodec {
  // No JSON text starts with one of these bytes.
  private static final int SEARCH = 1;
  private static final int HITS = 2;
  private static final int SEARCH_SEGMENTS = 3;
  private static final int SEGMENT_HITS = 4;

  /// Receives the attachments of a record in order.
  interface AttachmentWriter {
    <T> void attach(Class<T> type, T value);
  }

  /// Returns the attachments of a record in order.
  interface AttachmentReader {
    <T> T next(Class<T> type);
  }

  private SearchCodec() {}

  /// Returns whether a record that starts with `firstByte` is in this form.
  static boolean isBinary(int firstByte) {
    return firstByte >= SEARCH && firstByte <= SEGMENT_HITS;
  }

  /// Returns the binary form of `value`, or null if it has none.
  static byte @Nullable [] encode(Object value, AttachmentWriter attachments) {
    ByteWriter out = new ByteWriter(256);
    switch (value) {
      case Search search when isPlain(search) -> write(search, out.u8(SEARCH), attachments);
      case Hits hits -> write(hits, out.u8(HITS), attachments);
      case SearchSegments request when isPlain(request.search()) ->
          write(request, out.u8(SEARCH_SEGMENTS), attachments);
      case SegmentHits hits -> write(hits, out.u8(SEGMENT_HITS), attachments);
      default -> {
        return null;
      }
    }
    return out.toArray();
  }

  private static boolean isPlain(Search search) {
    return search.grouping() == null && search.boosting() == null;
  }

  /// Decodes a record for which [#isBinary] holds. Throws a runtime exception if it is corrupt.
  static Object decode(ByteReader in, AttachmentReader attachments) {
    return switch (in.u8()) {
      case SEARCH -> readSearch(in, attachments);
      case HITS -> readHits(in, attachments);
      case SEARCH_SEGMENTS -> readSearchSegments(in, attachments);
      default -> readSegmentHits(in, attachments);
    };
  }

  private static void write(Search search, ByteWriter out, AttachmentWriter attachments) {
    Scope scope = search.scope();
    out.string(scope.vchannel().name()).i64(scope.collectionId().value());
    writeIds(scope.partitions(), PartitionId::value, out);
    out.u8(scope.ignoreGrowing() ? 1 : 0).i32(scope.replica());

    Guarantee guarantee = search.guarantee();
    HybridTs readTs = guarantee.readTs();
    out.i64(guarantee.guaranteeTs().value()).u8(readTs == null ? 0 : 1);
    if (readTs != null) {
      out.i64(readTs.value());
    }
    out.u8(guarantee.iterating() ? 1 : 0)
        .u8(guarantee.latest() ? 1 + guarantee.stalenessS() : 0)
        .string(search.filter());

    Search.Target target = search.target();
    out.i64(target.field().value()).string(target.metric().name());
    attachments.attach(Column.class, target.queries());
    out.i32(target.k()).varint(target.params().size());
    target.params().forEach((key, value) -> out.string(key).string(value));
    write(target.options(), out);

    writeIds(search.outputs(), FieldId::value, out);
    out.string(search.outputLimit().operation()).i64(search.outputLimit().bytes());
  }

  private static void write(Search.InternalOptions options, ByteWriter out) {
    Search.Slice slice = options.slice();
    out.u8(options.exhaustive() ? 1 : 0).u8(slice == null ? 0 : 1);
    if (slice != null) {
      out.i32(slice.index()).i32(slice.count());
    }
    out.i32(options.pageSize()).i64(Double.doubleToLongBits(options.effort()));
  }

  private static Search.InternalOptions readOptions(ByteReader in) {
    return new Search.InternalOptions(
        in.u8() != 0,
        in.u8() == 0 ? null : new Search.Slice(in.i32(), in.i32()),
        in.i32(),
        Double.longBitsToDouble(in.i64()));
  }

  private static Guarantee readGuarantee(ByteReader in) {
    HybridTs guaranteeTs = readTs(in);
    HybridTs readTs = in.u8() == 0 ? null : readTs(in);
    boolean iterating = in.u8() != 0;
    int latest = in.u8();
    return new Guarantee(guaranteeTs, readTs, iterating, latest != 0, Math.max(0, latest - 1));
  }

  private static Search readSearch(ByteReader in, AttachmentReader attachments) {
    return new Search(
        new Scope(
            new VChannel(in.string()),
            new CollectionId(in.i64()),
            readIds(in, PartitionId::new),
            in.u8() != 0,
            in.i32()),
        readGuarantee(in),
        in.string(),
        new Search.Target(
            new FieldId(in.i64()),
            MetricType.valueOf(in.string()),
            attachments.next(Column.class),
            in.i32(),
            readParams(in),
            readOptions(in)),
        readIds(in, FieldId::new),
        /* grouping= */ null,
        /* boosting= */ null,
        new OutputLimit(in.string(), in.i64()));
  }

  private static void write(Hits hits, ByteWriter out, AttachmentWriter attachments) {
    attachments.attach(int[].class, hits.counts());
    attachments.attach(PrimaryKeys.class, hits.keys());
    attachments.attach(float[].class, hits.scores());
    attachments.attach(ColumnBatch.class, hits.fields());
    Cost cost = hits.cost();
    Wait waited = cost.waited();
    out.i64(hits.searchedRows()).i64(cost.readTs().value()).i64(cost.serviceUs());
    out.string(waited.vchannel().name()).i64(waited.tick().value()).i64(waited.us());
    write(cost.work(), out.i32(cost.queued()));
  }

  private static Hits readHits(ByteReader in, AttachmentReader attachments) {
    return new Hits(
        attachments.next(int[].class),
        attachments.next(PrimaryKeys.class),
        attachments.next(float[].class),
        attachments.next(ColumnBatch.class),
        in.i64(),
        new Cost(
            readTs(in),
            in.i64(),
            new Wait(new VChannel(in.string()), readTs(in), in.i64()),
            in.i32(),
            readWork(in)));
  }

  private static void write(SearchSegments request, ByteWriter out, AttachmentWriter attachments) {
    writeIds(request.segments(), SegmentId::value, out);
    ReadSnapshot snapshot = request.snapshot();
    out.i64(snapshot.readTs().value()).i64(snapshot.truncationTick().value());
    attachments.attach(CollectionSchema.class, snapshot.schema());
    out.i64(snapshot.ttlMs());
    write(request.search(), out, attachments);
  }

  private static SearchSegments readSearchSegments(ByteReader in, AttachmentReader attachments) {
    return new SearchSegments(
        readIds(in, SegmentId::new),
        new ReadSnapshot(
            readTs(in), readTs(in), attachments.next(CollectionSchema.class), in.i64()),
        readSearch(in, attachments));
  }

  private static void write(SegmentHits hits, ByteWriter out, AttachmentWriter attachments) {
    attachments.attach(int[].class, hits.counts());
    attachments.attach(PrimaryKeys.class, hits.keys());
    attachments.attach(float[].class, hits.scores());
    attachments.attach(long[].class, hits.rowTs());
    attachments.attach(RowRef[].class, hits.rows());
    attachments.attach(ColumnBatch.class, hits.groups());
    write(hits.work(), out.i64(hits.searched()));
  }

  private static SegmentHits readSegmentHits(ByteReader in, AttachmentReader attachments) {
    return new SegmentHits(
        attachments.next(int[].class),
        attachments.next(PrimaryKeys.class),
        attachments.next(float[].class),
        attachments.next(long[].class),
        attachments.next(RowRef[].class),
        attachments.next(ColumnBatch.class),
        in.i64(),
        readWork(in));
  }

  private static void write(WorkCounts work, ByteWriter out) {
    out.i64(work.scannedCandidates()).i64(work.rescoredRows()).i64(work.diskReadBytes());
  }

  private static WorkCounts readWork(ByteReader in) {
    return new WorkCounts(in.i64(), in.i64(), in.i64());
  }

  private static HybridTs readTs(ByteReader in) {
    return new HybridTs(in.i64());
  }

  private static <T> void writeIds(List<T> ids, ToLongFunction<T> value, ByteWriter out) {
    out.varint(ids.size());
    ids.forEach(id -> out.i64(value.applyAsLong(id)));
  }

  /// Does not preallocate, because the count may be corrupt.
  private static <T> List<T> readIds(ByteReader in, LongFunction<T> id) {
    List<T> ids = new ArrayList<>();
    for (int remaining = in.count(); remaining > 0; remaining--) {
      ids.add(id.apply(in.i64()));
    }
    return ids;
  }

  private static Map<String, String> readParams(ByteReader in) {
    Map<String, String> params = new LinkedHashMap<>();
    for (int remaining = in.count(); remaining > 0; remaining--) {
      params.put(in.string(), in.string());
    }
    return params;
  }
}
