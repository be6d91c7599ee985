package io.elanus.role.coord.datacoord;

import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.wire.meta.SegmentMeta;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.List;

/// Measures write amplification, and the deleted rows that compactions have yet to remove.
///
/// Thread-safe.
final class WriteMetrics {
  private final Counter flushed;
  private final Counter imported;
  private final Counter compacted;

  WriteMetrics(MeterRegistry registry, SegmentCatalog segments) {
    this.flushed = writtenBytes(registry, "flush");
    this.imported = writtenBytes(registry, "import");
    this.compacted = writtenBytes(registry, "compaction");
    Gauge.builder("elanus_datacoord_segment_rows", segments, SegmentCatalog::storedRows)
        .description("Rows in the files of live segments, including deleted ones.")
        .register(registry);
    Gauge.builder("elanus_datacoord_deleted_rows", segments, SegmentCatalog::deletedRows)
        .description("Rows in the files of live segments that are known to be deleted.")
        .register(registry);
  }

  private static Counter writtenBytes(MeterRegistry registry, String source) {
    return Counter.builder("elanus_datacoord_written_bytes_total")
        .description("Size of the segments that became live, without their indexes.")
        .tag("source", source)
        .register(registry);
  }

  void onFlushed(SegmentMeta segment) {
    flushed.increment((double) segment.stats().sizeBytes());
  }

  void onImported(List<SegmentMeta> segments) {
    segments.forEach(segment -> imported.increment((double) segment.stats().sizeBytes()));
  }

  void onCompacted(List<SegmentMeta> outputs) {
    outputs.forEach(segment -> compacted.increment((double) segment.stats().sizeBytes()));
  }
}
