package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.server.cluster.Session.Member;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.ServiceRegistry;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Tracks the live members of the cluster by watching their sessions, and caches clients for their
/// services.
///
/// Thread-safe: readers see immutable snapshots.
public final class Membership implements AutoCloseable {
  private static final int MAX_LOST = 64;

  private final Connector connector;
  private final PrefixWatcher watcher;
  private volatile Snapshot current = Snapshot.of(Map.of(), Set.of());
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private final ConcurrentSkipListMap<NodeId, Member> lost = new ConcurrentSkipListMap<>();
  private volatile @Nullable Session localSession;
  private volatile IntSupplier clusterVersion = () -> ClusterVersion.MINIMUM;

  /// The member of each session entry that was last seen, so that an entry is parsed only once.
  /// Confined to the watcher's loop.
  private Map<KeyValue, Optional<Member>> parsed = Map.of();

  /// The members, ordered by node id, with indexes that spare readers a scan.
  private record Snapshot(
      Map<NodeId, Member> alive, Set<NodeId> stopping, Map<Role, RoleMembers> byRole) {
    static Snapshot of(Map<NodeId, Member> alive, Set<NodeId> stopping) {
      Map<Role, RoleMembers> byRole = new EnumMap<>(Role.class);
      for (Role role : Role.values()) {
        List<Member> members =
            alive.values().stream().filter(member -> member.roles().contains(role)).toList();
        List<NodeId> nodes = members.stream().map(Member::node).toList();
        byRole.put(role, new RoleMembers(members, nodes, !stopping.containsAll(nodes)));
      }
      return new Snapshot(alive, stopping, byRole);
    }

    RoleMembers withRole(Role role) {
      return Objects.requireNonNull(byRole.get(role));
    }
  }

  private record RoleMembers(List<Member> members, List<NodeId> nodes, boolean hasActive) {}

  public Membership(MetaStore meta, Threads threads, Loop loop, Connector connector) {
    this.connector = connector;
    this.watcher = new PrefixWatcher(meta, threads, loop, Session.PREFIX, this::onChange);
  }

  /// Starts watching sessions. The future completes when the current members are loaded.
  public CompletableFuture<Void> start() {
    return watcher.start();
  }

  /// Sets this process's session, so that it is closed if another member requests its eviction.
  public void setLocalSession(Session session) {
    localSession = session;
  }

  /// Hides the members that do not support the cluster version, so that they get no work. Such a
  /// process was out of the cluster while the version was raised. Proxies read no stored data, and
  /// remain members because their caches must be invalidated.
  public void requireVersion(IntSupplier version) {
    clusterVersion = version;
  }

  private Optional<Member> withSupportedRoles(Member member) {
    if (member.maxVersion() >= clusterVersion.getAsInt()) {
      return Optional.of(member);
    }
    return Optional.of(
            new Member(member.node(), List.of(Role.PROXY), member.address(), member.maxVersion()))
        .filter(_ -> member.roles().contains(Role.PROXY));
  }

  /// Rebuilds the members from all session entries and disconnects from those that have left.
  private void onChange(Map<String, KeyValue> entries) {
    Session session = localSession;
    if (session != null) {
      session.checkEviction(entries);
    }
    TreeMap<NodeId, Member> updated = new TreeMap<>();
    Map<KeyValue, Optional<Member>> seen = HashMap.newHashMap(entries.size());
    for (KeyValue entry : entries.values()) {
      Optional<Member> member =
          Objects.requireNonNullElseGet(parsed.get(entry), () -> Session.memberOf(entry));
      seen.put(entry, member);
      member.flatMap(this::withSupportedRoles).ifPresent(live -> updated.put(live.node(), live));
    }
    boolean isUnchanged = seen.equals(parsed) && updated.size() == current.alive.size();
    parsed = seen;
    if (isUnchanged) {
      return;
    }
    Set<NodeId> stopping =
        updated.keySet().stream()
            .filter(node -> entries.containsKey(Session.PREFIX + node + Session.STOPPING_SUFFIX))
            .collect(Collectors.toSet());
    Snapshot before = current;
    if (updated.equals(before.alive) && stopping.equals(before.stopping)) {
      return;
    }
    current = Snapshot.of(updated, stopping);
    before.alive.forEach((node, member) -> {
      if (!updated.containsKey(node)) {
        connector.disconnect(member);
        if (!before.stopping.contains(node)) {
          lost.put(node, member);
        }
      }
    });
    lost.keySet().removeIf(updated::containsKey);
    lost().reversed().stream().skip(MAX_LOST).forEach(this::forget);
    listeners.forEach(Runnable::run);
  }

  /// Returns all live members, ordered by node id.
  public List<Member> all() {
    return List.copyOf(current.alive.values());
  }

  /// Returns the latest members that have left without draining. Those that have only lost the
  /// metadata store still respond to their former ids.
  public List<Member> lost() {
    return List.copyOf(lost.values());
  }

  /// Removes a member from those that are [#lost], and disconnects from it.
  public void forget(Member member) {
    if (lost.remove(member.node()) != null) {
      connector.disconnect(member);
    }
  }

  /// Returns whether `node` is a live member.
  public boolean contains(NodeId node) {
    return current.alive.containsKey(node);
  }

  /// Returns whether a live member has `role` and is not draining.
  public boolean hasActive(Role role) {
    return current.withRole(role).hasActive;
  }

  boolean isStopping(NodeId id) {
    return current.stopping.contains(id);
  }

  void onChange(Runnable listener) {
    listeners.add(listener);
  }

  CompletableFuture<Void> refresh() {
    return watcher.refresh();
  }

  /// Returns a client for a service of `member`.
  public <S> S connect(Member member, Class<S> service) {
    return connector.connect(member, service);
  }

  /// Returns the live members with `role`, ordered by node id.
  public List<Member> withRole(Role role) {
    return current.withRole(role).members;
  }

  /// Returns a live view of the members with `role`, with a `service` client for each.
  public <S> ServiceRegistry<S> registry(Role role, Class<S> service) {
    return new RemoteServiceRegistry<>(List.of(role), service, /* isLeader= */ null);
  }

  /// Like [#leaderRegistry], or [#registry] if `isLeader` is null, for the members that run
  /// delegators.
  public ServiceRegistry<DelegatorService> delegators(@Nullable BooleanSupplier isLeader) {
    return new RemoteServiceRegistry<>(
        List.of(Role.STREAMING_NODE, Role.QUERY_NODE), DelegatorService.class, isLeader);
  }

  /// Like [#registry], for a coordinator. While `isLeader` is false, the clients reject calls: a
  /// coordinator that wakes from a pause must not contradict its successor.
  public <S> ServiceRegistry<S> leaderRegistry(
      Role role, Class<S> service, BooleanSupplier isLeader) {
    return new RemoteServiceRegistry<>(List.of(role), service, isLeader);
  }

  private final class RemoteServiceRegistry<S> implements ServiceRegistry<S> {
    private final List<Role> roles;
    private final Class<S> service;
    private final @Nullable BooleanSupplier isLeader;
    private final ConcurrentSkipListMap<NodeId, S> clients = new ConcurrentSkipListMap<>();

    RemoteServiceRegistry(List<Role> roles, Class<S> service, @Nullable BooleanSupplier isLeader) {
      this.isLeader = isLeader;
      listeners.add(() -> clients.keySet().retainAll(current.alive.keySet()));
      this.roles = roles;
      this.service = service;
    }

    @Override
    public List<NodeId> nodes() {
      return roles.size() == 1
          ? current.withRole(roles.getFirst()).nodes
          : current.alive.keySet().stream().filter(this::contains).toList();
    }

    @Override
    public boolean contains(NodeId id) {
      Member member = current.alive.get(id);
      return member != null && !Collections.disjoint(member.roles(), roles);
    }

    @Override
    public boolean isStopping(NodeId id) {
      return current.stopping.contains(id);
    }

    @Override
    public boolean isRemote() {
      return true;
    }

    @Override
    public void onChange(Runnable listener) {
      listeners.add(listener);
    }

    @Override
    public CompletableFuture<Void> refresh() {
      return watcher.refresh();
    }

    @Override
    public S node(NodeId id) {
      Member member = current.alive.get(id);
      if (member == null || Collections.disjoint(member.roles(), roles)) {
        throw DbException.withFields(ErrorCode.NODE_NOT_FOUND, "node", id);
      }
      return clients.computeIfAbsent(id, _ -> newClient(member));
    }

    private S newClient(Member member) {
      S client = connect(member, service);
      return isLeader == null ? client : SessionGuard.guard(service, client, isLeader);
    }
  }

  @Override
  public void close() {
    watcher.close();
  }
}
