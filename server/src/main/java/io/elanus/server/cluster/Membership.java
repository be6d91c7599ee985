package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.server.cluster.Session.Member;
import io.elanus.wire.service.ServiceRegistry;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Tracks the live members of the cluster by watching their sessions, and caches clients for their
/// services.
///
/// Thread-safe: readers see immutable snapshots.
public final class Membership implements AutoCloseable {
  private final MetaStore meta;
  private final Connector connector;
  private final PrefixWatcher watcher;
  private volatile Map<NodeId, Member> alive = Map.of();
  private volatile Set<NodeId> stopping = Set.of();
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
  private volatile @Nullable Session localSession;

  public Membership(MetaStore meta, Threads threads, Loop loop, Connector connector) {
    this.meta = meta;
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

  /// Rebuilds the members from all session entries and disconnects from those that have left.
  private void onChange(Map<String, KeyValue> entries) {
    Session session = localSession;
    if (session != null) {
      session.checkEviction(entries);
    }
    TreeMap<NodeId, Member> updated = new TreeMap<>();
    for (KeyValue entry : entries.values()) {
      Session.memberOf(entry).ifPresent(member -> updated.put(member.node(), member));
    }
    Map<NodeId, Member> before = alive;
    Set<NodeId> stoppingBefore = stopping;
    stopping =
        updated.keySet().stream()
            .filter(node -> entries.containsKey(Session.PREFIX + node + Session.STOPPING_SUFFIX))
            .collect(Collectors.toSet());
    alive = updated;
    before.forEach((node, member) -> {
      if (!updated.containsKey(node)) {
        connector.disconnect(member);
      }
    });
    if (!updated.equals(before) || !stopping.equals(stoppingBefore)) {
      listeners.forEach(Runnable::run);
    }
  }

  /// Returns all live members, ordered by node id.
  public List<Member> all() {
    return List.copyOf(alive.values());
  }

  /// Returns whether a live member has `role` and is not draining.
  public boolean hasActive(Role role) {
    return alive.values().stream()
        .anyMatch(member -> member.roles().contains(role) && !stopping.contains(member.node()));
  }

  /// Returns a client for a service of `member`.
  public <S> S connect(Member member, Class<S> service) {
    return connector.connect(member, service);
  }

  /// Returns the live members with `role`, ordered by node id.
  public List<Member> withRole(Role role) {
    return alive.values().stream().filter(member -> member.roles().contains(role)).toList();
  }

  /// Returns a live view of the members with `role`, with a `service` client for each.
  public <S> ServiceRegistry<S> registry(Role role, Class<S> service) {
    return registry(role, service, client -> client);
  }

  /// Like [#registry(Role, Class)], but passes each new client through `decorator`.
  public <S> ServiceRegistry<S> registry(Role role, Class<S> service, UnaryOperator<S> decorator) {
    return new RemoteServiceRegistry<>(role, service, decorator);
  }

  private final class RemoteServiceRegistry<S> implements ServiceRegistry<S> {
    private final Role role;
    private final Class<S> service;
    private final UnaryOperator<S> decorator;
    private final ConcurrentSkipListMap<NodeId, S> clients = new ConcurrentSkipListMap<>();

    RemoteServiceRegistry(Role role, Class<S> service, UnaryOperator<S> decorator) {
      this.decorator = decorator;
      listeners.add(() -> clients.keySet().retainAll(alive.keySet()));
      this.role = role;
      this.service = service;
    }

    @Override
    public List<NodeId> nodes() {
      return withRole(role).stream().map(Member::node).toList();
    }

    @Override
    public boolean isStopping(NodeId id) {
      return stopping.contains(id);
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
    public void evict(NodeId id) {
      Session.requestEviction(meta, id);
    }

    @Override
    public S node(NodeId id) {
      Member member = alive.get(id);
      if (member == null || !member.roles().contains(role)) {
        throw DbException.withFields(ErrorCode.NODE_NOT_FOUND, "node", id);
      }
      return clients.computeIfAbsent(id, _ -> decorator.apply(connect(member, service)));
    }
  }

  @Override
  public void close() {
    watcher.close();
  }
}
