package io.elanus.adapter.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.PersistentMetaStoreContract;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import io.elanus.testkit.EtcdServer;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.GetOption;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs the store contract and failure scenarios against a real etcd.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
class EtcdMetaStoreTest extends PersistentMetaStoreContract {
  @TempDir static Path directory = Path.of("unset");

  private static final long WAIT_S = 30;
  private static @Nullable EtcdServer server;
  private static @Nullable SystemThreads systemThreads;
  private static int roots;

  private final String root = "test-" + roots++;

  @BeforeAll
  static void startServer() throws IOException, InterruptedException {
    server = EtcdServer.start(directory);
    systemThreads = new SystemThreads("stores", (_, _) -> {});
  }

  @AfterAll
  static void stopServer() throws IOException {
    if (server != null) {
      server.close();
    }
    if (systemThreads != null) {
      systemThreads.close();
    }
  }

  private static EtcdServer server() {
    return Objects.requireNonNull(server);
  }

  private MetaStore open(String requestTimeout) {
    EtcdConfig config =
        ConfigBinder.bind(
            EtcdConfig.class,
            Settings.of(
                Map.of(
                    "etcd.requestTimeout",
                    requestTimeout,
                    "etcd.endpoints",
                    server().endpoint(),
                    "etcd.rootPath",
                    root)));
    SystemThreads threads = Objects.requireNonNull(systemThreads);
    return EtcdMetaStore.open(config, threads, new Rng(threads.clock().nanoTime()));
  }

  @Override
  protected MetaStore open() {
    return open("10s");
  }

  @Override
  protected boolean hasExclusiveRevisions() {
    return false;
  }

  @Override
  protected Duration leaseTtl() {
    return Duration.ofSeconds(2);
  }

  @Override
  protected <T> T await(CompletableFuture<T> future) {
    try {
      return future.get(WAIT_S, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof DbException known) {
        throw known;
      }
      throw new AssertionError(e);
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void keepalivesShareAStreamThatIsReplacedAfterARestart() throws Exception {
    try (MetaStore meta = open()) {
      LeaseId lease = await(meta.grantLease(Duration.ofMinutes(2)));
      await(meta.keepAlive(lease));
      server().kill();
      server().start();
      await(meta.get("reconnected"));
      await(meta.keepAlive(lease));
      String started = keepAliveStreams();

      for (int i = 0; i < 20; i++) {
        await(meta.keepAlive(lease));
      }
      assertThat(keepAliveStreams()).isEqualTo(started);

      LeaseId revoked = await(meta.grantLease(Duration.ofMinutes(2)));
      await(meta.revokeLease(revoked));
      List<CompletableFuture<Boolean>> renewed = new ArrayList<>();
      for (int i = 0; i < 40; i++) {
        renewed.add(meta.keepAlive(i % 2 == 0 ? lease : revoked).handle((_, e) -> e == null));
      }
      for (int i = 0; i < renewed.size(); i++) {
        assertThat(await(renewed.get(i))).isEqualTo(i % 2 == 0);
      }
    }
  }

  private static String keepAliveStreams() throws IOException {
    String address = server().endpoint().replace("http://", "");
    try (var in = URI.create("http://" + address + "/metrics").toURL().openStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.startsWith("grpc_server_started_total{grpc_method=\"LeaseKeepAlive"))
          .findFirst()
          .orElseThrow();
    }
  }

  /// Sleeps, because etcd expires leases in real time.
  @Override
  protected void advanceTime(Duration time) {
    pause(time);
    threads.pump();
  }

  @Override
  protected void settle() {
    pause(Duration.ofMillis(2));
    threads.pump();
  }

  private static void pause(Duration time) {
    try {
      assertThat(new CountDownLatch(1).await(time.toNanos(), TimeUnit.NANOSECONDS)).isFalse();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void exactlyOneConcurrentCompareAndSetWins() {
    List<MetaStore> clients = List.of(open(), open(), open());
    for (int round = 0; round < 20; round++) {
      String key = "leader/" + round;
      List<CompletableFuture<TxnResult>> tries = new ArrayList<>();
      for (MetaStore client : clients) {
        for (int i = 0; i < 3; i++) {
          tries.add(client.txn(Txn.builder().ifAbsent(key).put(key, bytes("x")).build()));
        }
      }
      assertThat(tries.stream().map(this::await).filter(TxnResult::succeeded)).hasSize(1);
    }
    clients.forEach(MetaStore::close);
  }

  @Test
  void readsRangesAcrossPages() {
    List<CompletableFuture<TxnResult>> puts = new ArrayList<>();
    // The store reads 1,000 entries per page.
    for (int i = 0; i < 2500; i++) {
      puts.add(store.txn(Txn.put(String.format("k/%05d", i), bytes("v" + i))));
    }
    puts.forEach(this::await);

    assertThat(await(store.range(KeyRange.prefix("k/"))).entries()).hasSize(2500);
    assertThat(await(store.range(KeyRange.prefix("k/"), 2200)).entries()).hasSize(2200);
    assertThat(await(store.range(KeyRange.prefix("k/"), 2200)).more()).isTrue();
  }

  @Test
  void rejectsTransactionWithTooManyOperations() {
    Txn.Builder txn = Txn.builder();
    // etcd allows 128 operations by default.
    for (int i = 0; i < 129; i++) {
      txn.put("k" + i, bytes("1"));
    }

    assertThatThrownBy(() -> await(store.txn(txn.build())))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.PARAMETER_TOO_LARGE));
  }

  /// Records events that are delivered on another thread.
  private static final class ConcurrentListener implements WatchListener {
    final ConcurrentLinkedQueue<WatchEvent> events = new ConcurrentLinkedQueue<>();
    final ConcurrentLinkedQueue<Throwable> losses = new ConcurrentLinkedQueue<>();

    @Override
    public void onEvents(List<WatchEvent> more) {
      events.addAll(more);
    }

    @Override
    public void onLost(Throwable reason) {
      losses.add(reason);
    }
  }

  @Test
  void writesAndWatchesSurviveServerKill() throws Exception {
    MetaStore quick = open("2s");
    ConcurrentListener seen = new ConcurrentListener();
    await(quick.watch("w/", Objects.requireNonNull(systemThreads).loop("watcher", 10_000), seen));
    TreeSet<String> acknowledged = new TreeSet<>();
    int failed = 0;
    for (int i = 0; i < 300; i++) {
      if (i == 100 || i == 200) {
        server().kill();
        // Attempt a write while the server is down.
        failed += tryPut(quick, "w/down" + i) ? 0 : 1;
        server().start();
      }
      String key = String.format("w/%04d", i);
      if (tryPut(quick, key)) {
        acknowledged.add(key);
      } else {
        failed++;
      }
    }

    // The two writes during the outages fail, and a few more may while the client reconnects.
    assertThat(failed).isBetween(2, 20);
    List<String> stored =
        await(quick.range(KeyRange.prefix("w/"))).entries().stream()
            .map(entry -> entry.key())
            .toList();
    assertThat(stored).containsAll(acknowledged);
    while (seen.events.stream().noneMatch(e -> e.key().equals(acknowledged.getLast()))) {
      assertThat(seen.losses).isEmpty();
      pause(Duration.ofMillis(5));
    }
    assertThat(seen.events)
        .extracting(WatchEvent::key)
        .containsExactlyElementsOf(byRevision(quick));
    quick.close();
  }

  /// Returns the stored keys in write order; each was written once.
  private List<String> byRevision(MetaStore store) {
    return await(store.range(KeyRange.prefix("w/"))).entries().stream()
        .sorted((a, b) -> Long.compare(a.modRevision(), b.modRevision()))
        .map(entry -> entry.key())
        .toList();
  }

  private boolean tryPut(MetaStore store, String key) {
    try {
      return await(store.txn(Txn.put(key, key.getBytes(StandardCharsets.UTF_8)))).succeeded();
    } catch (DbException e) {
      assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED);
      assertThat(e.isRetriable()).isTrue();
      return false;
    }
  }

  /// Stands in for a member of the cluster by relaying to the server, until it is frozen.
  private static final class Relay implements AutoCloseable {
    final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    final List<Socket> sockets = new CopyOnWriteArrayList<>();
    final AtomicLong relayedBytes = new AtomicLong();
    volatile boolean frozen;

    Relay(Executor executor) throws IOException {
      executor.execute(() -> accept(executor));
    }

    private void accept(Executor executor) {
      try {
        while (true) {
          Socket from = listener.accept();
          Socket to =
              new Socket(
                  listener.getInetAddress(), URI.create("//" + server().endpoint()).getPort());
          sockets.addAll(List.of(from, to));
          executor.execute(() -> copy(from, to));
          executor.execute(() -> copy(to, from));
        }
      } catch (IOException e) {
        frozen = true; // Closed.
      }
    }

    private void copy(Socket from, Socket to) {
      byte[] buffer = new byte[4096];
      try {
        for (int n; (n = from.getInputStream().read(buffer)) > 0 && !frozen; ) {
          relayedBytes.addAndGet(n);
          to.getOutputStream().write(buffer, 0, n);
        }
      } catch (IOException e) {
        return; // Closed by either side.
      }
    }

    String endpoint() {
      return "127.0.0.1:" + listener.getLocalPort();
    }

    @Override
    public void close() throws IOException {
      listener.close();
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  /// The request timeout is shorter than gRPC's keepalive, so only the failover can save a request.
  @Test
  void movesRequestsAndWatchesAwayFromFrozenMember() throws Exception {
    SystemThreads system = Objects.requireNonNull(systemThreads);
    try (Relay first = new Relay(system.blocking("relay"));
        Relay second = new Relay(system.blocking("relay"))) {
      EtcdConfig config =
          ConfigBinder.bind(
              EtcdConfig.class,
              Settings.of(
                  Map.of(
                      "etcd.requestTimeout",
                      "8s",
                      "etcd.endpoints",
                      first.endpoint() + "," + second.endpoint(),
                      "etcd.rootPath",
                      root)));
      try (MetaStore client = EtcdMetaStore.open(config, system, new Rng(1))) {
        ConcurrentListener seen = new ConcurrentListener();
        await(client.watch("w/", system.loop("watcher", 100), seen));
        LeaseId lease = await(client.grantLease(Duration.ofMinutes(1)));
        long before = first.relayedBytes.get();
        await(client.txn(Txn.put("large", new byte[100_000])));
        (first.relayedBytes.get() - before >= 100_000 ? first : second).frozen = true;

        await(store.txn(Txn.put("w/missed", bytes("1"))));
        await(client.keepAlive(lease));
        assertThat(await(client.txn(Txn.put("w/later", bytes("2")))).succeeded()).isTrue();

        while (seen.events.size() < 2) {
          assertThat(seen.losses).isEmpty();
          pause(Duration.ofMillis(5));
        }
        assertThat(seen.events).extracting(WatchEvent::key).containsExactly("w/missed", "w/later");
      }
    }
  }

  @Test
  void timesOutWhenServerIsUnreachable() {
    EtcdConfig unreachable =
        ConfigBinder.bind(
            EtcdConfig.class,
            Settings.of(
                Map.of(
                    "etcd.requestTimeout",
                    "300ms",
                    "etcd.endpoints",
                    "127.0.0.1:1",
                    "etcd.rootPath",
                    root)));
    try (MetaStore store =
        EtcdMetaStore.open(unreachable, Objects.requireNonNull(systemThreads), new Rng(1))) {
      assertThatThrownBy(() -> await(store.get("a")))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED));
      assertThatThrownBy(() -> await(store.txn(Txn.put("a", bytes("1")))))
          .isInstanceOf(DbException.class)
          .hasMessageContaining("etcd");
    }
  }

  /// Simulates a process pause that outlasts the client's lease.
  @Test
  void keepsWritingAfterClientLeaseExpires() {
    await(store.txn(Txn.put("a", bytes("1"))));
    ByteSequence clients = EtcdKeys.bytes(root + "/clients/");
    try (Client etcd = Client.builder().endpoints("http://" + server().endpoint()).build()) {
      GetOption all = GetOption.builder().isPrefix(true).build();
      await(etcd.getKVClient().get(clients, all))
          .getKvs()
          .forEach(own -> await(etcd.getLeaseClient().revoke(own.getLease())));
    }

    assertThat(await(store.txn(Txn.put("a", bytes("2")))).succeeded()).isTrue();
  }
}
