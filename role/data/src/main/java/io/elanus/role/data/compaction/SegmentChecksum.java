package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.memory.BlockChecksums;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import io.elanus.wire.service.DataNodeService.RowChecksum;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.stream.LongStream;
import java.util.zip.CRC32C;

/// Computes the checksum by which a primary and a secondary compare their rows.
///
/// A row's hash covers its partition and the values of the schema's fields, but not its timestamp,
/// which differs between clusters. It detects accidental differences and is not cryptographic.
/// Changing it requires a new version of the replication protocol.
///
/// Thread-safe: stateless. Calls block the calling thread.
public final class SegmentChecksum {
  private static final long NULL_VALUE = -1;

  private SegmentChecksum() {}

  /// Returns the checksum of the visible rows. Throws `DATA_INTEGRITY` if the segment is corrupt.
  public static RowChecksum of(
      ObjectStore store, Workspace workspace, RestoreSegment.Origin request) {
    DeadRowFilter deadRows =
        DeadRowFilter.of(request.collection(), request.deltas(), request.readTs());
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      LiveRows live = inputs.live(request.segment(), deadRows).asOf(request.readTs());
      inputs.verify();
      live.segment().updateSchema(request.collection().schema());
      int[] rows = live.rows();
      long[] hashes = new long[rows.length];
      Arrays.fill(hashes, request.segment().location().partitionId().value());
      CRC32C crc = new CRC32C();
      for (FieldSchema field : request.collection().schema().fields()) {
        if (request.collection().schema().needsBackfillOf(0, field.id())) {
          continue; // Each cluster backfills it on its own, and models are not deterministic.
        }
        Column column = RowGatherer.columnOf(field, live);
        for (int i = 0; i < rows.length; i++) {
          workspace.checkCancelled();
          hashes[i] = mix(mix(hashes[i]) + hashOf(column, RowGatherer.rowIn(column, rows[i]), crc));
        }
      }
      return new RowChecksum(rows.length, LongStream.of(hashes).sum());
    }
  }

  private static long hashOf(Column column, int row, CRC32C crc) {
    if (column.isNull(row)) {
      return NULL_VALUE;
    }
    boolean isVariable = column.offsets() != null;
    long length = isVariable ? column.lengthBytesAt(row) : column.type().widthBytes(column.dim());
    long offset = isVariable ? column.offsetAt(row) : length * column.ordinalAt(row);
    if (!isVariable && length == Long.BYTES) {
      return mix(
          column
                  .data()
                  .get(ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN), offset)
              + 1);
    }
    crc.reset();
    BlockChecksums.update(crc, column.data().asSlice(offset, length));
    return length << Integer.SIZE | crc.getValue();
  }

  /// The finalizer of SplitMix64, a bijection in which every input bit affects every output bit.
  private static long mix(long value) {
    long z = (value ^ (value >>> 30)) * 0xbf58476d1ce4e5b9L;
    z = (z ^ (z >>> 27)) * 0x94d049bb133111ebL;
    return z ^ (z >>> 31);
  }
}
