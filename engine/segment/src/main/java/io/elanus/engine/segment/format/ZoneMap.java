package io.elanus.engine.segment.format;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The minimum, maximum and null count of every 4096 rows of a scalar column. See Moerkotte, "Small
/// Materialized Aggregates" (1998).
///
/// A zone takes 24 bytes: the minimum and maximum as int64 or float64, the null count as int32, and
/// an int32 zero. A minimum above the maximum means that all rows are null. BOOL is stored as 0 or
/// 1, and a string as its [#prefixKey]. Strings often share long prefixes, so the zones of a
/// VARCHAR column are followed by the segment's minimum and maximum string, truncated to
/// [#MAX_BOUND_BYTES]. If the rows are sorted by the column and fill several zones, the minimum and
/// maximum string of each zone follow.
///
/// Immutable.
public final class ZoneMap {
  static final int MAX_BOUND_BYTES = 64;

  private final MemorySegment bytes;

  /// The minimum and the maximum string of the segment and then of each zone, as far as stored.
  private final List<byte[]> bounds = new ArrayList<>();

  /// Wraps a section that holds `count` zones, optionally followed by the string bounds.
  public ZoneMap(MemorySegment bytes, int count) {
    this.bytes = bytes;
    long position = (long) count * SegmentFormat.ZONE_BYTES;
    while (position < bytes.byteSize()) {
      int length = bytes.get(INT, position);
      bounds.add(bytes.asSlice(position + Integer.BYTES, length).toArray(ValueLayout.JAVA_BYTE));
      position += Integer.BYTES + length;
    }
  }

  /// Truncates a string to the stored length. Truncation never reverses the order of two strings.
  private static byte[] truncate(byte[] utf8) {
    return utf8.length <= MAX_BOUND_BYTES ? utf8 : Arrays.copyOf(utf8, MAX_BOUND_BYTES);
  }

  /// Returns whether the zone may contain a string in `[low, high]`. A null bound is unlimited.
  boolean mayOverlap(int zone, byte @Nullable [] low, byte @Nullable [] high) {
    int min = bounds.size() > 2 ? 2 + 2 * zone : 0;
    return bounds.isEmpty()
        || ((low == null || Arrays.compareUnsigned(truncate(low), bounds.get(min + 1)) <= 0)
            && (high == null || Arrays.compareUnsigned(truncate(high), bounds.get(min)) >= 0));
  }

  /// Returns whether columns of this type have a zone map.
  static boolean supports(DataType type) {
    return type.isOrderable();
  }

  /// Returns the first eight bytes of a string as an order-preserving `long`.
  static long prefixKey(byte[] utf8) {
    long prefixKey = 0;
    for (int i = 0; i < Long.BYTES; i++) {
      prefixKey = prefixKey << 8 | (i < utf8.length ? utf8[i] & 0xff : 0);
    }
    // Flipping the sign bit makes signed comparison follow the unsigned byte order.
    return prefixKey ^ Long.MIN_VALUE;
  }

  long minLong(int zone) {
    return bytes.get(LONG, (long) zone * SegmentFormat.ZONE_BYTES);
  }

  long maxLong(int zone) {
    return bytes.get(LONG, (long) zone * SegmentFormat.ZONE_BYTES + 8);
  }

  double minDouble(int zone) {
    return Double.longBitsToDouble(minLong(zone));
  }

  double maxDouble(int zone) {
    return Double.longBitsToDouble(maxLong(zone));
  }

  int nulls(int zone) {
    return bytes.get(INT, (long) zone * SegmentFormat.ZONE_BYTES + 16);
  }

  /// Computes and writes the zone map of a concatenation of columns.
  static final class Builder {
    private final DataType type;
    private long minLong;
    private long maxLong;
    private double minDouble;
    private double maxDouble;
    private int nulls;
    private int rowsInZone;
    private byte @Nullable [] smallest;
    private byte @Nullable [] largest;

    /// Whether the strings ascend, so that a zone's first and last are its bounds.
    private final boolean hasSortedStrings;

    private final List<byte[]> zoneBounds = new ArrayList<>();

    Builder(DataType type, boolean isSorted) {
      this.type = type;
      this.hasSortedStrings = isSorted && type == DataType.VARCHAR;
      reset();
    }

    private void reset() {
      minLong = Long.MAX_VALUE;
      maxLong = Long.MIN_VALUE;
      minDouble = Double.POSITIVE_INFINITY;
      maxDouble = Double.NEGATIVE_INFINITY;
      nulls = 0;
      rowsInZone = 0;
    }

    void write(List<Column> columns, RowOrder order, BlockSink sink) throws IOException {
      order.forEachRun(
          columns,
          (column, from, to) -> {
            for (int row = from; row < to; row++) {
              add(column, row);
              if (++rowsInZone == SegmentFormat.ZONE_ROWS) {
                writeZone(sink);
              }
            }
          });
      if (rowsInZone > 0) {
        writeZone(sink);
      }
      if (smallest != null && largest != null) {
        writeString(truncate(smallest), sink);
        writeString(truncate(largest), sink);
        for (int i = 0; zoneBounds.size() > 2 && i < zoneBounds.size(); i++) {
          writeString(zoneBounds.get(i), sink);
        }
      }
    }

    private static void writeString(byte[] utf8, BlockSink sink) throws IOException {
      sink.i32(utf8.length);
      sink.bytes(MemorySegment.ofArray(utf8), 0, utf8.length);
    }

    private long addString(byte[] utf8) {
      if (smallest == null || Arrays.compareUnsigned(utf8, smallest) < 0) {
        smallest = utf8;
      }
      if (largest == null || Arrays.compareUnsigned(utf8, largest) > 0) {
        largest = utf8;
      }
      return prefixKey(utf8);
    }

    private void add(Column column, int row) {
      if (hasSortedStrings && rowsInZone == 0) {
        zoneBounds.add(column.isNull(row) ? new byte[0] : truncate(column.bytesAt(row)));
      }
      if (column.isNull(row)) {
        nulls++;
      } else if (type.isFloating()) {
        double value = type == DataType.FLOAT ? column.floatAt(row) : column.doubleAt(row);
        // NaN is unordered, so its zone must overlap every range.
        if (Double.isNaN(value)) {
          minDouble = Double.NEGATIVE_INFINITY;
          maxDouble = Double.POSITIVE_INFINITY;
        } else {
          minDouble = Math.min(minDouble, value);
          maxDouble = Math.max(maxDouble, value);
        }
      } else {
        long value =
            switch (type.physicalType()) {
              case BOOLEAN -> column.boolAt(row) ? 1 : 0;
              case BYTES -> addString(column.bytesAt(row));
              default -> column.integerAt(row);
            };
        minLong = Math.min(minLong, value);
        maxLong = Math.max(maxLong, value);
      }
    }

    private void writeZone(BlockSink sink) throws IOException {
      sink.i64(type.isFloating() ? Double.doubleToRawLongBits(minDouble) : minLong);
      sink.i64(type.isFloating() ? Double.doubleToRawLongBits(maxDouble) : maxLong);
      sink.i32(nulls);
      sink.i32(0);
      if (hasSortedStrings) {
        zoneBounds.add(largest == null ? new byte[0] : truncate(largest));
      }
      reset();
    }
  }
}
