package io.elanus.role.coord.broadcast;

import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.message.ResourceKey;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Asynchronous shared and exclusive locks on resource keys (rule B-10). Requests acquire their
/// keys in sorted order, which prevents deadlock. Each key has a FIFO queue, so shared requests
/// cannot starve an exclusive one.
///
/// Confined to the broadcaster's event loop.
final class ResourceLockTable {
  private record Name(ResourceKey.Domain domain, String key) {}

  /// The holders and waiters of one key. The entry is removed when it has neither.
  private static final class Entry {
    final ArrayDeque<Request> waiting = new ArrayDeque<>(2);
    final List<Request> holders = new ArrayList<>(1);
    boolean exclusive;

    boolean admits(ResourceKey key) {
      return key.shared() ? !exclusive : holders.isEmpty();
    }
  }

  /// A request for a sorted list of keys, of which it holds a prefix.
  final class Request {
    private final List<ResourceKey> keys;
    private final String owner;
    private final Runnable onGranted;

    /// The number of leading `keys` that are held, and hence the index of the next one to acquire.
    private int held;

    private boolean released;

    /// The monotonic time of the request, if a [LockAcquirer] has made it.
    @Nullable Long requestedNanos;

    private Request(List<ResourceKey> keys, String owner, Runnable onGranted) {
      this.keys = keys;
      this.owner = owner;
      this.onGranted = onGranted;
    }

    List<ResourceKey> keys() {
      return keys;
    }

    String owner() {
      return owner;
    }

    List<ResourceKey> held() {
      return List.copyOf(keys.subList(0, held));
    }

    /// Returns the key on which this request is blocked. Valid only while it is waiting.
    ResourceKey nextKey() {
      return keys.get(held);
    }

    boolean holdsAll() {
      return !released && held == keys.size();
    }

    /// Leaves the queue and releases the held keys in reverse order. Idempotent.
    void release() {
      if (released) {
        return;
      }
      released = true;
      if (held < keys.size()) {
        leaveQueue(this);
      }
      while (held > 0) {
        held--;
        unlock(keys.get(held), this);
      }
      grantWaiters();
    }
  }

  private final Map<Name, Entry> entries = new HashMap<>();

  /// Keys that lost a holder or waiter and whose queues [#grantWaiters] has yet to examine.
  private final ArrayDeque<Name> freed = new ArrayDeque<>();

  private final Invariants invariants;
  private boolean granting;

  ResourceLockTable(Invariants invariants) {
    this.invariants = invariants;
  }

  private static Name name(ResourceKey key) {
    return new Name(key.domain(), key.key());
  }

  /// Acquires the normalized `keys` in order. `onGranted` runs when all are held, possibly before
  /// this method returns.
  Request acquire(List<ResourceKey> keys, String owner, Runnable onGranted) {
    Request request = new Request(keys, owner, onGranted);
    advance(request);
    return request;
  }

  /// Acquires all `keys` without waiting. Returns null, acquiring nothing, if any key has a
  /// conflicting holder or a waiter.
  @Nullable Request tryAcquire(List<ResourceKey> keys, String owner) {
    for (ResourceKey key : keys) {
      Entry entry = entries.get(name(key));
      if (entry != null && (!entry.admits(key) || !entry.waiting.isEmpty())) {
        return null;
      }
    }
    Request request = new Request(keys, owner, () -> {});
    advance(request);
    invariants.check(request.holdsAll(), "failed to acquire the free keys %s", keys);
    return request;
  }

  /// Acquires the request's remaining keys until one is unavailable, and queues the request there.
  /// Runs its callback once it holds all.
  private void advance(Request request) {
    while (request.held < request.keys.size()) {
      ResourceKey key = request.keys.get(request.held);
      Entry entry = entries.computeIfAbsent(name(key), _ -> new Entry());
      if (!entry.admits(key) || !entry.waiting.isEmpty()) {
        entry.waiting.add(request);
        return;
      }
      hold(entry, key, request);
    }
    request.onGranted.run();
  }

  private static void hold(Entry entry, ResourceKey key, Request request) {
    entry.holders.add(request);
    entry.exclusive = !key.shared();
    request.held++;
  }

  private void leaveQueue(Request request) {
    Name name = name(request.keys.get(request.held));
    Entry entry = entries.get(name);
    boolean removed = entry != null && entry.waiting.remove(request);
    invariants.check(removed, "%s is not waiting for %s", request.owner, name);
    freed.add(name);
  }

  private void unlock(ResourceKey key, Request request) {
    Name name = name(key);
    Entry entry = entries.get(name);
    boolean wasHeld = entry != null && entry.holders.remove(request);
    invariants.check(wasHeld, "%s does not hold %s", request.owner, name);
    // An exclusive holder was the only one, and shared holders never set the flag.
    Objects.requireNonNull(entry).exclusive = false;
    freed.add(name);
  }

  /// Grants released keys to their waiters. A grant callback may release further keys; these are
  /// queued to avoid unbounded recursion.
  private void grantWaiters() {
    if (granting) {
      return;
    }
    granting = true;
    try {
      for (Name name = freed.poll(); name != null; name = freed.poll()) {
        grantWaitersOf(name);
      }
    } finally {
      granting = false;
    }
  }

  private void grantWaitersOf(Name name) {
    Entry entry = entries.get(name);
    if (entry == null) {
      return;
    }
    while (true) {
      Request head = entry.waiting.peek();
      if (head == null) {
        break;
      }
      ResourceKey key = head.keys.get(head.held);
      if (!entry.admits(key)) {
        return;
      }
      entry.waiting.poll();
      hold(entry, key, head);
      advance(head);
    }
    if (entry.holders.isEmpty() && entry.waiting.isEmpty()) {
      entries.remove(name, entry);
    }
  }

  /// Returns the number of keys that have a holder or a waiter.
  int size() {
    return entries.size();
  }

  /// Returns the locked keys in name order (rule B-42).
  List<LockView> views() {
    List<LockView> views = new ArrayList<>(entries.size());
    entries.forEach((name, entry) ->
        views.add(
            new LockView(
                name.domain + ":" + name.key,
                entry.exclusive,
                entry.holders.stream().map(Request::owner).toList(),
                entry.waiting.stream().map(Request::owner).toList())));
    views.sort(Comparator.comparing(LockView::key));
    return views;
  }
}
