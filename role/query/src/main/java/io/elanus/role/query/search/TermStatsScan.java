package io.elanus.role.query.search;

import io.elanus.base.id.FieldId;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Collects BM25 statistics over the visible rows of local segments. Each segment is one unit of
/// work.
///
/// Units may run concurrently. The result may be read only after all units have completed.
public final class TermStatsScan implements SegmentWork {
  /// Below this number of unindexed rows, extra threads cost more than they save.
  private static final long MIN_PARALLEL_ROWS = 20_000;

  private final FieldId field;
  private final int[] terms;
  private final @Nullable SegmentFilter unexpired;
  private final List<SegmentTarget> targets;
  private final TermStatistics[] counts;

  /// Creates a scan. `unexpired` selects the rows whose `ttl_field` has not passed; null for all.
  public TermStatsScan(
      ReadRequest.CountTerms request,
      @Nullable SegmentFilter unexpired,
      List<SegmentTarget> targets) {
    this.unexpired = unexpired;
    this.field = request.field();
    this.terms = request.terms();
    this.targets = targets;
    this.counts = new TermStatistics[targets.size()];
  }

  @Override
  public int unitCount() {
    return targets.size();
  }

  @Override
  public int maxExtraThreads() {
    long rowsToScan = 0;
    for (SegmentTarget target : targets) {
      rowsToScan += SegmentSearch.isIndexed(target.segment(), field) ? 0 : target.segment().rows();
    }
    return rowsToScan < MIN_PARALLEL_ROWS ? 0 : Math.max(0, targets.size() - 1);
  }

  @Override
  public void runUnit(int unit) {
    Segment segment = targets.get(unit).segment();
    // TermStatistics holds an int id and a long document frequency per term.
    WorkScope.reserve(12L * terms.length);
    TermStatistics count = new TermStatistics(terms);
    segment.collectTermStatistics(
        field, segment.select(targets.get(unit).readPoint(), unexpired), count);
    counts[unit] = count;
  }

  /// Returns the statistics summed over all segments.
  public TermStatistics total() {
    TermStatistics total = new TermStatistics(terms);
    for (TermStatistics count : counts) {
      total.add(count.docCount(), count.sumTotalTermFreq(), count.docFreqs());
    }
    return total;
  }
}
