package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.id.CollectionId;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/// Remembers the effort of recent first pages, so that a correction between two pages does not
/// change the ranking that they are [cut from][io.elanus.role.proxy.reduce.PageReduce].
///
/// Any search may turn out to be a first page, so remembering one has to be nearly free: it
/// replaces the entry in the slot of its hash. A page that finds no entry uses the current effort.
///
/// Thread-safe, without locks.
final class PageEfforts {
  private static final int SLOTS = 1 << 15;

  /// Lets a correction reach a client that does not return to the first page.
  private static final Duration RETENTION = Duration.ofMinutes(10);

  private record Entry(int hash, double effort, long nanos) {}

  private final AtomicReferenceArray<@Nullable Entry> entries = new AtomicReferenceArray<>(SLOTS);

  /// Returns the effort of the first page if `plan` has an offset, and otherwise `current`.
  double effortOf(
      String user, CollectionId collection, SearchPlan plan, double current, long nowNanos) {
    Column queries = plan.queries();
    int hash =
        Objects.hash(
            user,
            collection,
            plan.field().id(),
            plan.filter().text(),
            plan.window().topK(),
            queries.data(/* offset= */ 0, queries.dataBytesAt(0)).asByteBuffer().asIntBuffer());
    int slot = (hash ^ (hash >>> 16)) & (SLOTS - 1);
    if (plan.window().offset() == 0) {
      entries.setRelease(slot, new Entry(hash, current, nowNanos));
      return current;
    }
    Entry first = entries.get(slot);
    return first != null && first.hash == hash && nowNanos - first.nanos < RETENTION.toNanos()
        ? first.effort
        : current;
  }
}
