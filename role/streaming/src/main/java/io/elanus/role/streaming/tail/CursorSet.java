package io.elanus.role.streaming.tail;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.role.streaming.txn.WalUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/// The open cursors of a [ChannelTail], indexed so that no operation visits those of idle
/// VChannels.
///
/// A cursor is *lagging* while it may have units to deliver. Any other cursor counts as being at
/// the end of the log, whatever its recorded position, and retains neither the cache nor the log.
///
/// Not thread-safe: guarded by the tail's lock.
final class CursorSet {
  private final Map<VChannel, List<TailCursor>> filtered = new LinkedHashMap<>();
  private final List<TailCursor> unfiltered = new ArrayList<>();
  private final Set<TailCursor> lagging = new LinkedHashSet<>();

  void add(TailCursor cursor) {
    VChannel filter = cursor.filter();
    (filter == null ? unfiltered : filtered.computeIfAbsent(filter, _ -> new ArrayList<>(1)))
        .add(cursor);
    lagging.add(cursor);
  }

  /// Removes a cursor and returns whether it was open.
  boolean remove(TailCursor cursor) {
    lagging.remove(cursor);
    VChannel filter = cursor.filter();
    if (filter == null) {
      return unfiltered.remove(cursor);
    }
    List<TailCursor> readers = filtered.get(filter);
    boolean removed = readers != null && readers.remove(cursor);
    filtered.remove(filter, List.of());
    return removed;
  }

  boolean hasFiltered() {
    return !filtered.isEmpty();
  }

  /// Returns the cursors that read only `vchannel`.
  List<TailCursor> filteredBy(VChannel vchannel) {
    return filtered.getOrDefault(vchannel, List.of());
  }

  List<TailCursor> unfiltered() {
    return unfiltered;
  }

  Collection<TailCursor> lagging() {
    return lagging;
  }

  List<TailCursor> all() {
    List<TailCursor> all = new ArrayList<>(unfiltered);
    filtered.values().forEach(all::addAll);
    return all;
  }

  /// Runs `action` for each cursor that delivers the units of `vchannel`.
  void forEachReader(VChannel vchannel, Consumer<TailCursor> action) {
    unfiltered.forEach(action);
    filteredBy(vchannel).forEach(action);
  }

  /// Records a unit of the batch that follows the position `end`.
  void onPublished(WalUnit unit, MessageId end) {
    forEachReader(
        unit.vchannel(),
        cursor -> {
          markLagging(cursor, end);
          cursor.onPublished(unit);
        });
  }

  /// Makes a cursor lagging until its next delivery; `end` is the last published position.
  void markLagging(TailCursor cursor, MessageId end) {
    if (!cursor.isCancelled() && lagging.add(cursor)) {
      cursor.skipTo(end.next());
    }
  }

  /// Records that `cursor` has delivered all units before `position`.
  void advance(TailCursor cursor, MessageId position) {
    cursor.skipTo(position);
    if (!cursor.hasPendingUnits()) {
      lagging.remove(cursor);
    }
  }

  /// Returns the lowest position that a matching cursor has yet to read, at most the one after
  /// `end`.
  MessageId slowest(MessageId end, Predicate<TailCursor> filter) {
    MessageId slowest = end.next();
    for (TailCursor cursor : lagging) {
      if (filter.test(cursor) && slowest.isAfter(cursor.next())) {
        slowest = cursor.next();
      }
    }
    return slowest;
  }
}
