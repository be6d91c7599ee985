package io.elanus.role.coord.runner;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.NodeId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.NodePenalties;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides when and on which node a task runs. For each [TaskKind]:
///
/// - The database with the fewest running tasks is served first, and within it the collection with
///   the fewest. Ties are broken round-robin.
/// - A database has its own slots on each node. While all its tasks there are *long*, each of its
///   collections without a running task gets an extra slot.
/// - On a full node, the youngest task of the database with the most tasks *yields*: it is
///   cancelled and queued again. Older tasks keep their work and the oldest never yields, so long
///   tasks finish. A task's *quantum* doubles whenever it yields, so that two tasks that take turns
///   lose a bounded share of their work.
///
/// For example, a node has room for two tasks of a kind, and a database is entitled to both:
///
/// | Time | Event | A1 | A2 | B1 |
/// | --- | --- | --- | --- | --- |
/// | 0 s | Database A adds two tasks | `RUNNING` | `RUNNING` | |
/// | 1 s | Database B adds one, but no task is long yet | `RUNNING` | `RUNNING` | `QUEUED` |
/// | 5 s | A2 is long, and A has two more tasks than B | `RUNNING` | `YIELDING` | `RUNNING` |
/// | 5 s | A2's attempt has ended | `RUNNING` | `QUEUED` | `RUNNING` |
/// | 7 s | B1 completes, and A2 starts from the beginning | `RUNNING` | `RUNNING` | `IDLE` |
///
/// Confined to the coordinator's data loop.
final class TaskQueue {
  private static final Duration DISPATCH_INTERVAL = Duration.ofSeconds(1);

  /// The age at which a task is long, which is also its first quantum.
  private static final Duration LONG_TASK = Duration.ofSeconds(5);

  private static final ExponentialBackoff QUANTUM =
      new ExponentialBackoff(LONG_TASK, Duration.ofDays(1));

  /// Suspect tasks start this far apart, so that one that crashes the process does not exhaust the
  /// attempts of the others.
  private static final Duration SUSPECT_GAP = Duration.ofMinutes(1);

  private enum State {
    /// The task is new, backing off, being committed without an attempt, or finished.
    IDLE,
    /// It waits for a slot.
    QUEUED,
    /// It has a slot.
    RUNNING,
    /// Its slot was given to another task, and its attempt is being cancelled.
    YIELDING;

    boolean canTransitionTo(State next) {
      return switch (this) {
        case IDLE -> next == QUEUED || next == IDLE;
        case QUEUED -> next == RUNNING || next == IDLE;
        case RUNNING -> next == YIELDING || next == IDLE;
        case YIELDING -> next == IDLE;
      };
    }
  }

  /// A task as the queue sees it.
  abstract static class Ticket {
    final TaskKind kind;
    final DatabaseId database;
    final CollectionId collection;

    /// The nodes to avoid while there are others.
    final Set<NodeId> failedNodes = new TreeSet<>();

    boolean isSuspect;
    private int yields;
    private State state = State.IDLE;

    Ticket(TaskKind kind, DatabaseId database, CollectionId collection) {
      this.kind = kind;
      this.database = database;
      this.collection = collection;
    }

    private void transitionTo(State next, Invariants invariants) {
      invariants.check(
          state.canTransitionTo(next), "a %s cannot go from %s to %s", kind.name(), state, next);
      state = next;
    }

    /// Starts an attempt, which holds a slot until [TaskQueue#release].
    abstract void start(NodeId node);

    /// Stops the attempt. With CANCELED, the task is not at fault and needs no backoff.
    abstract void interrupt(DbException reason);
  }

  private record Slot(Ticket ticket, NodeId node, long startedNanos) {}

  /// Room on `node`, which is free unless `victim` must yield it.
  private record Room(NodeId node, @Nullable Slot victim) {}

  private final DataLoop loop;
  private final Invariants invariants;
  private final ServiceRegistry<DataNodeService> nodes;
  final NodePenalties penalties;

  /// Databases and collections are in round-robin order. The inner maps and sets are not empty.
  private final Map<
          TaskKind, SequencedMap<DatabaseId, SequencedMap<CollectionId, SequencedSet<Ticket>>>>
      waiting = new LinkedHashMap<>();

  /// Oldest first.
  private final List<Slot> running = new ArrayList<>();

  /// The databases that start no task while memory passes from one to another.
  private final List<DatabaseId> paused = new ArrayList<>();

  private Timers.@Nullable Cancellable timer;
  private boolean isDispatchPosted;
  private boolean closed;

  TaskQueue(DataLoop loop, ServiceRegistry<DataNodeService> nodes) {
    this.loop = loop;
    this.invariants = loop.invariants();
    this.nodes = nodes;
    this.penalties = new NodePenalties(loop::nanoTime);
    nodes.onChange(() -> loop.post(this::dispatchLater));
  }

  void add(Ticket ticket) {
    ticket.transitionTo(State.QUEUED, invariants);
    SequencedSet<Ticket> tickets =
        waiting
            .computeIfAbsent(ticket.kind, _ -> new LinkedHashMap<>())
            .computeIfAbsent(ticket.database, _ -> new LinkedHashMap<>())
            .computeIfAbsent(ticket.collection, _ -> new LinkedHashSet<>());
    if (ticket.yields > 0) {
      tickets.addFirst(ticket); // Otherwise its collection would return with the first quantum.
    } else {
      tickets.add(ticket);
    }
    dispatchLater();
  }

  /// Removes a task that has not started, and returns whether it was queued.
  boolean remove(Ticket ticket) {
    if (ticket.state != State.QUEUED) {
      return false;
    }
    dequeue(ticket, State.IDLE);
    return true;
  }

  private void dequeue(Ticket ticket, State next) {
    var databases = Objects.requireNonNull(waiting.get(ticket.kind));
    var collections = Objects.requireNonNull(databases.get(ticket.database));
    var tickets = Objects.requireNonNull(collections.get(ticket.collection));
    boolean wasQueued = tickets.remove(ticket);
    invariants.check(wasQueued, "a queued %s is not in the queue", ticket.kind.name());
    ticket.transitionTo(next, invariants);
    if (tickets.isEmpty()) {
      collections.remove(ticket.collection);
    }
    if (collections.isEmpty()) {
      databases.remove(ticket.database);
    }
  }

  /// Frees the task's slot, if it has one.
  void release(Ticket ticket) {
    boolean hadSlot = running.removeIf(slot -> slot.ticket().equals(ticket));
    invariants.check(
        ticket.state != State.QUEUED && hadSlot == (ticket.state == State.RUNNING),
        "releasing a %s %s",
        ticket.state,
        ticket.kind.name());
    ticket.transitionTo(State.IDLE, invariants);
    dispatchLater();
  }

  /// Returns whether a task that has failed because of `node` can be repeated at once: on another
  /// node, or with memory that another database yields.
  boolean move(Ticket ticket, NodeId node, DbException error) {
    ticket.failedNodes.add(node);
    if (error.code() == ErrorCode.IO_FAILED) {
      penalties.recordFailure(node); // The other errors are brief, or depend on the task's size.
    }
    return !nodes.contains(node)
        || !ticket.failedNodes.containsAll(usableNodes())
        || (error.code() == ErrorCode.RATE_LIMIT && reclaimMemory(ticket, node));
  }

  /// Interrupts the youngest task of any kind on `node` that has had its quantum and belongs to a
  /// database with more tasks there. Returns whether there was one.
  private boolean reclaimMemory(Ticket claimant, NodeId node) {
    List<Slot> others = slots(slot -> slot.node().equals(node) && !slot.ticket().equals(claimant));
    for (Slot slot : others.reversed()) {
      Ticket holder = slot.ticket();
      if (slotsOf(holder.database, others).size() > slotsOf(claimant.database, others).size()
          && hasRunFor(slot, QUANTUM.delay(holder.yields))) {
        preempt(slot);
        // The claimant starts once the memory is free, and before the holder takes it again.
        pause(claimant.database, DISPATCH_INTERVAL);
        pause(holder.database, LONG_TASK);
        claimant.failedNodes.remove(node);
        return true;
      }
    }
    return false;
  }

  private void pause(DatabaseId database, Duration time) {
    paused.add(database);
    loop.schedule(time, () -> paused.remove(database));
  }

  private void preempt(Slot slot) {
    slot.ticket().transitionTo(State.YIELDING, invariants);
    slot.ticket().yields++;
    running.remove(slot);
    slot.ticket().interrupt(DbException.withMessageSuffix(ErrorCode.CANCELED, "the task yields"));
  }

  void close() {
    closed = true;
  }

  /// Dispatches in a later task of the loop, once for all changes until then.
  private void dispatchLater() {
    if (!isDispatchPosted) {
      isDispatchPosted = true;
      loop.post(this::dispatch);
    }
  }

  private void dispatch() {
    isDispatchPosted = false;
    if (closed) {
      return;
    }
    // The call to a node that was frozen or cut off would otherwise last until its timeout.
    for (Slot slot : slots(each -> !nodes.contains(each.node()))) {
      slot.ticket()
          .interrupt(DbException.withFields(ErrorCode.NODE_NOT_AVAILABLE, "node", slot.node()));
    }
    // A draining node does not wait for its tasks, and a call that it breaks counts as a crash.
    List<NodeId> usable = usableNodes();
    for (Slot slot : slots(each -> nodes.isStopping(each.node()))) {
      if (nodes.contains(slot.node()) && !usable.contains(slot.node())) {
        slot.ticket()
            .interrupt(DbException.withMessageSuffix(ErrorCode.CANCELED, "the node is stopping"));
      }
    }
    List<TaskKind> kinds = new ArrayList<>(waiting.keySet());
    kinds.sort(Comparator.comparing(kind -> kind.after() != null));
    for (TaskKind kind : kinds) {
      boolean hasStarted;
      do {
        hasStarted = startNext(kind);
      } while (hasStarted);
    }
    if (timer == null && waiting.values().stream().anyMatch(databases -> !databases.isEmpty())) {
      timer = loop.schedule(DISPATCH_INTERVAL, this::onTimer);
    }
  }

  private void onTimer() {
    timer = null;
    dispatchLater();
  }

  /// Starts the first task for which there is room, and returns whether there was one. The cost
  /// does not grow with the number of waiting collections.
  private boolean startNext(TaskKind kind) {
    var databases = Objects.requireNonNull(waiting.get(kind));
    List<Slot> peers = slots(slot -> slot.ticket().kind.equals(kind));
    boolean admitsSuspects =
        peers.stream().allMatch(slot -> !slot.ticket().isSuspect || hasRunFor(slot, SUSPECT_GAP));
    List<NodeId> usable = usableNodes();
    Iterator<DatabaseId> order = byLoad(databases.keySet(), peers, ticket -> ticket.database);
    while (order.hasNext()) {
      DatabaseId database = order.next();
      if (paused.contains(database)
          || findRoom(kind, database, usable, /* isIdle= */ true, LONG_TASK) == null) {
        continue;
      }
      var collections = Objects.requireNonNull(databases.get(database));
      Iterator<CollectionId> ids = byLoad(collections.keySet(), peers, ticket -> ticket.collection);
      while (ids.hasNext()) {
        CollectionId id = ids.next();
        SequencedSet<Ticket> tickets = Objects.requireNonNull(collections.get(id));
        Ticket next =
            tickets.stream()
                .filter(each -> admitsSuspects || !each.isSuspect)
                .findFirst()
                .orElse(null);
        Room room = next == null ? null : findRoom(next, usable, peers);
        if (next != null && room != null) {
          databases.putLast(database, collections);
          collections.putLast(id, tickets);
          start(next, room);
          return true;
        }
      }
    }
    return false;
  }

  private void start(Ticket ticket, Room room) {
    if (room.victim() != null) {
      preempt(room.victim());
    }
    dequeue(ticket, State.RUNNING);
    running.add(new Slot(ticket, room.node(), loop.nanoTime()));
    ticket.start(room.node());
  }

  /// Returns `keys` by their number of tasks among `peers`, and otherwise in their own order. Those
  /// without a task are not visited in advance.
  private static <K> Iterator<K> byLoad(Set<K> keys, List<Slot> peers, Function<Ticket, K> keyOf) {
    Map<K, Integer> loads = new LinkedHashMap<>();
    peers.forEach(slot -> loads.merge(keyOf.apply(slot.ticket()), 1, Integer::sum));
    Stream<K> idle = keys.stream().filter(key -> !loads.containsKey(key));
    Stream<K> busy =
        keys.stream().filter(loads::containsKey).sorted(Comparator.comparing(loads::get));
    return Stream.concat(idle, busy).iterator();
  }

  /// Returns the nodes that are not stopping, or all if there is none.
  private List<NodeId> usableNodes() {
    return preferring(nodes.nodes(), node -> !nodes.isStopping(node));
  }

  private static List<NodeId> preferring(List<NodeId> all, Predicate<NodeId> isPreferred) {
    List<NodeId> preferred = all.stream().filter(isPreferred).toList();
    return preferred.isEmpty() ? all : preferred;
  }

  private @Nullable Room findRoom(Ticket ticket, List<NodeId> usable, List<Slot> peers) {
    return findRoom(
        ticket.kind,
        ticket.database,
        penalties.preferred(preferring(usable, node -> !ticket.failedNodes.contains(node))),
        peers.stream().noneMatch(slot -> slot.ticket().collection.equals(ticket.collection)),
        QUANTUM.delay(ticket.yields));
  }

  /// Returns room on the least busy of `candidates` that has some, or null.
  ///
  /// @param isIdle whether the task's collection runs no task of this kind
  private @Nullable Room findRoom(
      TaskKind kind,
      DatabaseId database,
      List<NodeId> candidates,
      boolean isIdle,
      Duration quantum) {
    List<NodeId> byLoad = new ArrayList<>(candidates);
    byLoad.sort(Comparator.comparingInt(node -> slotsOn(node, kind).size()));
    for (NodeId node : byLoad) {
      List<Slot> all = slotsOn(node, kind);
      List<Slot> own = slotsOf(database, all);
      boolean isEntitled =
          own.size() < kind.slots()
              || (isIdle && own.stream().allMatch(slot -> hasRunFor(slot, LONG_TASK)));
      if (!isEntitled || !slotsOn(node, kind.after()).isEmpty()) {
        continue;
      }
      if (all.size() < kind.maxSlots()) {
        return new Room(node, /* victim= */ null);
      }
      Slot victim = victimAmong(all, database);
      if (victim != null) {
        boolean isUnfair = slotsOf(victim.ticket().database, all).size() > own.size() + 1;
        // A short task is never interrupted on its first attempt.
        boolean isLong = victim.ticket().yields > 0 || hasRunFor(victim, LONG_TASK);
        if ((isUnfair && isLong) || (isIdle && hasRunFor(victim, quantum))) {
          return new Room(node, victim);
        }
      }
    }
    return null;
  }

  /// Returns the youngest task of the database that would have the most if `claimant` had one more.
  /// Returns null if there is only the oldest task.
  private static @Nullable Slot victimAmong(List<Slot> all, DatabaseId claimant) {
    Slot victim = null;
    int most = 0;
    for (Slot slot : all.subList(1, all.size())) {
      DatabaseId database = slot.ticket().database;
      int count = slotsOf(database, all).size() + (database.equals(claimant) ? 1 : 0);
      if (count >= most) {
        victim = slot;
        most = count;
      }
    }
    return victim;
  }

  private List<Slot> slots(Predicate<Slot> filter) {
    return running.stream().filter(filter).toList();
  }

  private List<Slot> slotsOn(NodeId node, @Nullable TaskKind kind) {
    return slots(slot -> slot.node().equals(node) && slot.ticket().kind.equals(kind));
  }

  private static List<Slot> slotsOf(DatabaseId database, List<Slot> slots) {
    return slots.stream().filter(slot -> slot.ticket().database.equals(database)).toList();
  }

  private boolean hasRunFor(Slot slot, Duration time) {
    return loop.nanoTime() - slot.startedNanos() >= time.toNanos();
  }
}
