package io.elanus.role.query.delegator;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.engine.segment.reduce.SegmentMatches;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.wire.service.QueryNodeService.QuerySegments;
import io.elanus.wire.service.QueryNodeService.ReadSnapshot;
import io.elanus.wire.service.QueryNodeService.SegmentRows;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Finds the primary keys that have rows on more than one node of a shard. The keys of the remote
/// nodes are merged a page at a time, and local keys are looked up on those nodes.
///
/// Sealed segments only lose rows. What one read has found therefore holds for all later reads
/// until the remote segments change, and they compare only the local rows that have been added.
///
/// Not thread-safe. A read works on a copy, which no longer changes once the shard holds it.
final class RepeatedKeys {
  /// Bounds the keys that are kept, which the proxy lists in filters.
  private static final long MAX_BYTES = 512 << 10;

  /// The keys that a read may compare for each of its matches, besides [#MIN_KEYS].
  private static final int KEYS_PER_MATCH = 4;

  private static final int MIN_KEYS = 1 << 16;

  /// The first page and the first lookup are small, because the length of the keys is unknown.
  private static final int FIRST_KEYS = 16;

  private static final int PAGE_GROWTH = 64;
  private static final int LOOKUP_CHARS = 64 << 10;

  /// Bounds the intended size of a page. Pages are large because each evaluates a filter again.
  private static final long MAX_PAGE_BYTES = 32 << 20;

  private static final int PAGES_PER_POOL = 32;
  private static final int SET_ENTRY_BYTES = 64;

  /// The rows of a segment get other offsets when it is flushed.
  private record LocalSegment(SegmentId id, boolean isSealed) {}

  private final SortedMap<NodeId, List<SegmentId>> route;
  private final HybridTs readTs;
  private final Set<Object> keys = new LinkedHashSet<>();
  private final Map<LocalSegment, Integer> comparedRows = new HashMap<>();
  private long keyBytes;
  private @Nullable Object lastMergedKey;
  private boolean isMerged;
  private boolean holdsLater = true;

  /// Continues from `earlier` if that holds for a read of `route` at `readTs`.
  RepeatedKeys(
      @Nullable RepeatedKeys earlier, SortedMap<NodeId, List<SegmentId>> route, HybridTs readTs) {
    this.route = route;
    this.readTs = readTs;
    this.isMerged = route.size() < 2;
    if (earlier != null && readTs.isAtLeast(earlier.readTs) && route.equals(earlier.route)) {
      keys.addAll(earlier.keys);
      comparedRows.putAll(earlier.comparedRows);
      keyBytes = earlier.keyBytes;
      lastMergedKey = earlier.lastMergedKey;
      isMerged = earlier.isMerged;
    }
  }

  /// Returns whether there are too many to keep.
  boolean isOverLimit() {
    return keyBytes > MAX_BYTES;
  }

  /// Returns the keys found, or null if there are none.
  @Nullable PrimaryKeys keys() {
    return keys.isEmpty() ? null : PrimaryKeys.copyOf(keys);
  }

  /// Compares what has not been compared yet, and leaves the outcome with the shard.
  ///
  /// @param local the read's matches in local segments
  /// @param matches the number of its matches on all nodes, which limits the work
  /// @return whether [#keys] has every key that the read matches on more than one node
  CompletableFuture<Boolean> complete(ShardRead read, List<SegmentMatches> local, long matches) {
    return new Comparison(read, local, MIN_KEYS + KEYS_PER_MATCH * matches)
        .next()
        // The keys of rows that the read does not need may be unreadable, or too large.
        .exceptionally(_ -> false)
        .thenApply(isComplete -> {
          if (holdsLater) {
            read.shard()
                .repeatedKeys()
                .updateAndGet(other ->
                    other != null && other.route.equals(route) && other.readTs.isAfter(readTs)
                        ? other
                        : this);
          }
          return isComplete;
        });
  }

  private void add(PrimaryKeys found, int i) {
    if (!isOverLimit() && keys.add(found.keyAt(i))) {
      keyBytes += SET_ENTRY_BYTES + found.take(new int[] {i}).heapBytes();
    }
  }

  /// The work of one read. Its steps run one after another.
  private final class Comparison {
    private final ShardRead read;
    private final List<SegmentMatches> local;
    private final FieldSchema keyField;
    private long remainingKeys;
    private long pageRows = FIRST_KEYS;
    private int lookupRows = FIRST_KEYS;

    Comparison(ShardRead read, List<SegmentMatches> local, long maxKeys) {
      this.read = read;
      this.local = local;
      this.keyField = read.view().schema().schema().primaryKey();
      this.remainingKeys = maxKeys;
    }

    CompletableFuture<Boolean> next() {
      SegmentMatches pending =
          local.stream()
              .filter(each -> !each.rows().isEmpty() && compared(each) < each.rows().bound())
              .findFirst()
              .orElse(null);
      boolean isComplete = isMerged && pending == null;
      if (isComplete || isOverLimit() || remainingKeys <= 0) {
        return CompletableFuture.completedFuture(isComplete && !isOverLimit());
      }
      return (isMerged && pending != null ? lookUp(pending) : mergePage()).thenCompose(_ -> next());
    }

    private static LocalSegment idOf(SegmentMatches matches) {
      return new LocalSegment(matches.id(), matches.segment() instanceof SealedSegment);
    }

    private int compared(SegmentMatches matches) {
      return comparedRows.getOrDefault(idOf(matches), 0);
    }

    private CompletableFuture<?> lookUp(SegmentMatches matches) {
      int from = compared(matches);
      int to = Math.min(from + lookupRows, matches.rows().bound());
      remainingKeys -= to - from;
      return read.execution()
          .run(
              /* expectedBytes= */ 0,
              () -> {
                try (var _ = WorkScope.temporary()) {
                  int[] rows = IntStream.range(from, to).toArray();
                  return KeyFilter.expression(keyField, matches.segment().keysAt(rows));
                }
              })
          .thenCompose(filter ->
              query(
                  filter,
                  /* limit= */ -1,
                  pages -> {
                    pages.forEach(
                        page -> IntStream.range(0, page.size()).forEach(i -> add(page, i)));
                    comparedRows.put(idOf(matches), to);
                    lookupRows = 1 + LOOKUP_CHARS / Math.ceilDiv(filter.length(), to - from);
                  }));
    }

    private CompletableFuture<?> mergePage() {
      String filter = lastMergedKey == null ? "" : KeyFilter.after(keyField, lastMergedKey);
      return query(filter, pageRows, this::merge);
    }

    /// Compares the pages, and continues after the first key beyond which a node may have more.
    private void merge(List<PrimaryKeys> pages) {
      Set<Object> seen = new HashSet<>();
      for (PrimaryKeys page : pages) {
        remainingKeys -= page.size();
        for (int i = 0; i < page.size(); i++) {
          if (!seen.add(page.keyAt(i))) {
            add(page, i);
          }
        }
      }
      int last = (int) pageRows - 1;
      lastMergedKey =
          pages.stream()
              .filter(page -> page.size() > last)
              .min((a, b) -> PrimaryKeys.compare(a, last, b, last))
              .map(page -> page.keyAt(last))
              .orElse(null);
      isMerged = lastMergedKey == null;
      long poolBytes = read.context().memory().pool().limitBytes();
      long rows =
          pageRows
              * Math.min(MAX_PAGE_BYTES, poolBytes / PAGES_PER_POOL)
              / Math.max(1, bytesOf(pages));
      pageRows =
          Math.clamp(Math.min(rows, remainingKeys / pages.size() + 1), 1, PAGE_GROWTH * pageRows);
    }

    private static long bytesOf(List<PrimaryKeys> pages) {
      return pages.stream()
          .mapToLong(page -> page.heapBytes() + (long) SET_ENTRY_BYTES * page.size())
          .sum();
    }

    /// Passes the first keys of each node to `step`. It reads all partitions and ignores the TTL,
    /// because both may be different for the next read.
    private CompletableFuture<?> query(
        String filter, long limit, Consumer<List<PrimaryKeys>> step) {
      var snapshot =
          new ReadSnapshot(readTs, HybridTs.ZERO, read.view().schema().schema(), /* ttlMs= */ 0);
      Reservation memory = read.context().memory();
      long heldBytes = memory.bytes();
      List<CompletableFuture<SegmentRows>> calls = new ArrayList<>();
      route.forEach((node, segments) -> {
        var request =
            new QuerySegments(
                segments,
                snapshot,
                filter,
                List.of(),
                limit,
                /* countOnly= */ false,
                /* reduction= */ null);
        calls.add(
            Futures.call(
                () -> read.shard().deps().nodes().node(node).query(read.context(), request)));
      });
      return Futures.allAsList(calls)
          .thenCompose(responses -> {
            // Each response is charged to the read. The step reserves it anew, in reusable memory.
            memory.shrink(Math.max(0, memory.bytes() - heldBytes));
            holdsLater &= responses.stream().allMatch(SegmentRows::isFinal);
            List<PrimaryKeys> pages = responses.stream().map(SegmentRows::keys).toList();
            return read.execution()
                .submit(
                    bytesOf(pages),
                    () -> {
                      step.accept(pages);
                      return true;
                    });
          });
    }
  }
}
