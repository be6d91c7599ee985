package io.elanus.base.work;

import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// A queue of distinct items that is fair by tenant first and by lane second, so a tenant gains
/// nothing from having many lanes. Each lane is FIFO.
///
/// To schedule work, [#poll] serves the tenants round-robin, and likewise the lanes of each. To
/// evict, [#pollLargest] takes from whoever holds the most. Both orders depend only on the sequence
/// of calls.
///
/// Not thread-safe.
///
/// @param <T> the type of the items
public final class FairQueue<T> {
  private final class Lane {
    final FairKey key;
    final SequencedSet<T> items = new LinkedHashSet<>();
    long weight;

    Lane(FairKey key) {
      this.key = key;
    }
  }

  private final class Tenant {
    final SequencedMap<FairKey, Lane> lanes = new LinkedHashMap<>();
    long weight;
  }

  private final ToLongFunction<T> weigher;

  /// The tenants that have items, least recently served first.
  private final SequencedMap<Object, Tenant> tenants = new LinkedHashMap<>();

  private long weight;

  /// Creates a queue in which each item weighs 1.
  public FairQueue() {
    this(_ -> 1);
  }

  /// Creates a queue of weighted items. An item's weight must not change while it is queued.
  public FairQueue(ToLongFunction<T> weigher) {
    this.weigher = weigher;
  }

  /// Appends `item` to the lane of `key`, unless it is already there.
  public void add(FairKey key, T item) {
    Tenant tenant = tenants.computeIfAbsent(key.tenant(), _ -> new Tenant());
    Lane lane = tenant.lanes.computeIfAbsent(key, Lane::new);
    if (lane.items.add(item)) {
      addWeight(tenant, lane, weigher.applyAsLong(item));
    }
  }

  /// Removes `item` from the lane of `key`, and returns whether it was there.
  public boolean remove(FairKey key, T item) {
    Tenant tenant = tenants.get(key.tenant());
    Lane lane = laneOf(key);
    if (tenant == null || lane == null || !lane.items.remove(item)) {
      return false;
    }
    addWeight(tenant, lane, -weigher.applyAsLong(item));
    if (lane.items.isEmpty()) {
      tenant.lanes.remove(key);
    }
    if (tenant.lanes.isEmpty()) {
      tenants.remove(key.tenant());
    }
    return true;
  }

  private void addWeight(Tenant tenant, Lane lane, long added) {
    lane.weight += added;
    tenant.weight += added;
    weight += added;
  }

  private @Nullable Lane laneOf(FairKey key) {
    Tenant tenant = tenants.get(key.tenant());
    return tenant == null ? null : tenant.lanes.get(key);
  }

  /// Returns the instance of `key` that the queue holds, or `key`, so that many items can share it.
  public FairKey intern(FairKey key) {
    Lane lane = laneOf(key);
    return lane == null ? key : lane.key;
  }

  /// Returns the item whose turn it is, or null. Adding items does not change it.
  public @Nullable T peek() {
    return isEmpty()
        ? null
        : tenants.firstEntry().getValue().lanes.firstEntry().getValue().items.getFirst();
  }

  /// Removes and returns the item whose turn it is, or null.
  public @Nullable T poll() {
    return poll(_ -> true, _ -> true);
  }

  /// Like [#poll()], but skips the tenants and lanes that are not eligible. They keep their turns.
  public @Nullable T poll(Predicate<Object> isEligibleTenant, Predicate<FairKey> isEligibleLane) {
    for (var entry : tenants.entrySet()) {
      Tenant tenant = entry.getValue();
      if (!isEligibleTenant.test(entry.getKey())) {
        continue;
      }
      for (Lane lane : tenant.lanes.values()) {
        if (isEligibleLane.test(lane.key)) {
          tenants.putLast(lane.key.tenant(), tenant);
          tenant.lanes.putLast(lane.key, lane);
          return removeFirst(lane);
        }
      }
    }
    return null;
  }

  /// Removes and returns the oldest item of the heaviest lane of the heaviest tenant. Of equal
  /// ones, the first in turn is chosen. Takes time linear in the tenants and that tenant's lanes.
  ///
  /// @throws java.util.NoSuchElementException if the queue is empty
  public T pollLargest() {
    Tenant tenant = Collections.max(tenants.values(), Comparator.comparingLong(t -> t.weight));
    return removeFirst(
        Collections.max(tenant.lanes.values(), Comparator.comparingLong(lane -> lane.weight)));
  }

  private T removeFirst(Lane lane) {
    T item = lane.items.getFirst();
    remove(lane.key, item);
    return item;
  }

  public boolean isEmpty() {
    return tenants.isEmpty();
  }

  /// Returns the total weight of the items.
  public long weight() {
    return weight;
  }

  /// Returns whether the lane of `key` weighs less than `bound`. Clients can invent principals, so
  /// those of a tenant share one bound, which has a [reserve][Shares] for the modest ones.
  public boolean hasRoom(FairKey key, long bound) {
    Tenant tenant = tenants.get(key.tenant());
    return (tenant == null || key.principal().isEmpty())
        ? weight(key) < bound
        : tenant.weight < Shares.limitFor(bound, weight(key));
  }

  /// Returns the weight of the items in the lane of `key`.
  public long weight(FairKey key) {
    Lane lane = laneOf(key);
    return lane == null ? 0 : lane.weight;
  }
}
