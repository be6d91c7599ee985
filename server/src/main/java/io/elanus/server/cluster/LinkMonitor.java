package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.object.ObjectWal;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.server.cluster.HealthReport.State;
import io.elanus.server.cluster.Session.Member;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ProbeService;
import io.elanus.wire.service.TailService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Keeps a [Link] to each store and peer that this process calls, and is the [Connector] through
/// which the links observe the calls.
///
/// A link with traffic needs no probe. Of the others, one peer is probed per second, so the cost of
/// a healthy process does not grow with the cluster.
///
/// The methods of [Connector] are thread-safe. The stores are added before the [FailureDetector]
/// starts, and the rest is confined to its event loop.
public final class LinkMonitor implements Connector, AutoCloseable {
  private static final String WAL = "the WAL";

  /// A store that answers the cheap probe may still reject downloads or uploads. Those are billed,
  /// so this link is probed only after a request has failed, and while it is disputed.
  private static final String OBJECT_DATA = "the data in the object store";

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);
  private static final long WAL_IDLE_NANOS = Duration.ofMillis(1_750).toNanos();

  /// Longer, because no write waits for the object store, and its probe takes milliseconds of CPU.
  private static final long OBJECTS_IDLE_NANOS = Duration.ofMillis(2_750).toNanos();

  private static final long PEER_IDLE_NANOS = Duration.ofSeconds(4).toNanos();

  /// Bridges the time between the end of an evicted peer's session and its report.
  private static final int MAX_ABSENT_ROUNDS = 10;

  /// Some services allow one write per second to a name. A process therefore takes turns among
  /// several, and shares them only with those whose id differs by a multiple of [#PROBE_OWNERS].
  /// Names are reused, so that the objects need not be deleted.
  private static final int PROBE_NAMES = 4;

  private static final int PROBE_OWNERS = 256;

  /// A link, with the last round in which this process could call the peer.
  private record Peer(Member member, String subject, Link link, long round) {}

  /// A `client` that was created after this many `disconnects`.
  private record Connected(long disconnects, Object client) {}

  private final AtomicLong disconnects = new AtomicLong();
  private final Connector connector;
  private final Threads threads;
  private final Clock clock;
  private final Map<String, Link> stores = new TreeMap<>();
  private final Map<NodeId, Peer> peers = new ConcurrentSkipListMap<>();
  private @Nullable WorkPool blockingProbes;
  private LongSupplier objectFailures = () -> 0;
  private long seenObjectFailures;
  private long round;
  private long transfers;

  /// The id of this process, which a round sets before it probes.
  private long ownId;

  /// Whether a proxy stays ready without the WAL. If only this process lacks it, it withdraws.
  private boolean readsOutlastWal;

  public LinkMonitor(Connector connector, Threads threads) {
    this.connector = connector;
    this.threads = threads;
    this.clock = threads.clock();
  }

  /// Starts to monitor the WAL.
  public void add(WalBackend wal) {
    readsOutlastWal = wal instanceof ObjectWal;
    stores.put(WAL, new Link(clock, () -> wal.checkReachable(PROBE_TIMEOUT)));
  }

  /// Starts to monitor the object store.
  ///
  /// @param writes whether this process stores objects
  public void add(ObjectStore objects, boolean writes) {
    // A pool of its own, so that closing can interrupt a probe.
    WorkPool pool = threads.pool("cluster/probe", 2 * Link.MAX_PROBES, 2 * Link.MAX_PROBES);
    blockingProbes = pool;
    stores.put(
        "the object store",
        new Link(clock, () -> CompletableFuture.runAsync(objects::probe, pool)));
    Supplier<CompletableFuture<?>> transfer =
        () -> {
          String key =
              ObjectKeys.PROBE + "-" + (ownId % PROBE_OWNERS) + "." + (transfers++ % PROBE_NAMES);
          return CompletableFuture.runAsync(() -> transfer(objects, writes, key), pool);
        };
    stores.put(OBJECT_DATA, new Link(clock, transfer, /* isTimed= */ false));
    objectFailures = objects::failedRequests;
  }

  private static void transfer(ObjectStore objects, boolean writes, String key) {
    if (writes) {
      objects.put(key, new byte[0]);
    }
    try {
      objects.get(ObjectKeys.IDENTITY);
    } catch (DbException e) {
      if (e.code() != ErrorCode.IO_KEY_NOT_FOUND) {
        throw e;
      }
    }
  }

  /// The client connects again after a [#disconnect]. A process has several watches of the members,
  /// and one may see a session expire while another only sees it resumed and keeps its clients.
  @Override
  public <S> S connect(Member member, Class<S> service) {
    Supplier<Connected> connect =
        () -> new Connected(disconnects.get(), connector.connect(member, service));
    AtomicReference<Connected> latest = new AtomicReference<>(connect.get());
    return SessionGuard.intercept(
        service,
        this,
        (arguments, call) -> {
          Object client =
              latest.updateAndGet(
                      last -> last.disconnects == disconnects.get() ? last : connect.get())
                  .client;
          // A fetch waits for messages, so its silence means nothing.
          Peer peer =
              arguments[1] instanceof TailService.FetchTail ? null : peers.get(member.node());
          return peer == null ? call.apply(client) : peer.link.observe(call.apply(client));
        });
  }

  @Override
  public void disconnect(Member member) {
    connector.disconnect(member);
    disconnects.incrementAndGet();
  }

  /// Any error of the peer itself is a response, such as that of a release without the service.
  private CompletableFuture<?> ping(Member member) {
    CallContext context = new CallContext(Deadline.after(clock, PROBE_TIMEOUT), "probe");
    return Futures.call(() ->
            connector.connect(member, ProbeService.class).ping(context, new ProbeService.Ping()))
        .exceptionallyCompose(failure -> {
          ErrorCode code = Futures.errorOf(failure).code();
          return code == ErrorCode.NODE_NOT_AVAILABLE || code == ErrorCode.DEADLINE_EXCEEDED
              ? CompletableFuture.failedFuture(failure)
              : CompletableFuture.completedFuture(null);
        });
  }

  /// Runs a round, and returns the states to report by subject.
  ///
  /// @param called the peers that this process may call
  /// @param disputed the subjects that are reported even if they work
  Map<String, State> check(Member self, List<Member> called, Set<String> disputed) {
    round++;
    ownId = self.node().value();
    Map<String, State> states = new TreeMap<>();
    for (Member member : called) {
      Peer known = peers.get(member.node());
      Link link = known == null ? new Link(clock, () -> ping(member)) : known.link;
      String subject = known == null ? HealthReport.subjectOf(member) : known.subject;
      peers.put(member.node(), new Peer(member, subject, link, round));
      states.compute(subject, (_, _) -> link.check(disputed.contains(subject)));
    }
    for (Peer peer : List.copyOf(peers.values())) {
      if (round - peer.round > MAX_ABSENT_ROUNDS) {
        peers.remove(peer.member.node());
        disconnect(peer.member); // A probe may have connected after it left.
      }
    }
    long failures = objectFailures.getAsLong();
    boolean hasFailed = failures > seenObjectFailures;
    seenObjectFailures = failures;
    stores.forEach((store, link) -> {
      states.compute(store, (_, _) -> link.check(disputed.contains(store)));
      if (store.equals(OBJECT_DATA)
          ? hasFailed && link.unprobedNanos() > 0
          : link.unprobedNanos() > (store.equals(WAL) ? WAL_IDLE_NANOS : OBJECTS_IDLE_NANOS)) {
        link.probe();
      }
    });
    if (round % 2 == 0) {
      peers.values().stream()
          .filter(peer -> peer.round == round && peer.link.unprobedNanos() > PEER_IDLE_NANOS)
          .filter(
              peer -> self.roles().stream().anyMatch(role -> role.callsAny(peer.member.roles())))
          .max(Comparator.comparingLong(peer -> peer.link.unprobedNanos()))
          .ifPresent(peer -> peer.link.probe());
    }
    return states;
  }

  /// Describes the lasting problems with the stores, and with the peers whose subject is
  /// `inService`.
  List<String> problems(Predicate<String> inService) {
    List<String> problems = new ArrayList<>();
    stores.forEach((store, link) -> link.problem(store).ifPresent(problems::add));
    for (Peer peer : peers.values()) {
      if (inService.test(peer.subject)) {
        peer.link.problem(peer.subject).ifPresent(problems::add);
      }
    }
    return problems;
  }

  /// Returns whether this process lacks the WAL, or reaches none of the StreamingNodes that it
  /// calls as a proxy.
  boolean isCutFromWal(Member self) {
    Link wal = stores.get(WAL);
    if (wal != null) {
      return wal.isDown() && !(readsOutlastWal && self.roles().contains(Role.PROXY));
    }
    List<Peer> owners =
        peers.values().stream()
            .filter(
                peer -> peer.round == round && peer.member.roles().contains(Role.STREAMING_NODE))
            .toList();
    return self.roles().contains(Role.PROXY)
        && !owners.isEmpty()
        && owners.stream().allMatch(peer -> peer.link.isDown());
  }

  @Override
  public void close() {
    if (blockingProbes != null) {
      blockingProbes.cancel();
      blockingProbes.close();
    }
  }
}
