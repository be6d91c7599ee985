package io.elanus.adapter.etcd;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.HealthProblem;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchListener;
import io.elanus.engine.storage.meta.WatchQueue;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.WatchOption;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A [MetaStore] on etcd 3.4 or later, using jetcd.
///
/// Transactions are ordered and batched by a [TxnPipeline]. Every request has a timeout, and an
/// [EtcdConnection] fails over between members. A transaction whose response is lost fails with
/// IO_FAILED, is not resent, and cannot take effect after a later transaction. Ranges are read in
/// pages at a single revision. Leases outlive the process until they expire; etcd measures them in
/// whole seconds and enforces a minimum.
///
/// Thread-safe. Futures complete on jetcd's threads, so continuations must not block.
public final class EtcdMetaStore implements MetaStore {
  private static final Logger log = LoggerFactory.getLogger(EtcdMetaStore.class);
  private static final int PAGE_SIZE = 1000;
  private static final int MAX_RESPONSE_BYTES = 512 << 20;
  private static final Duration PING_INTERVAL = Duration.ofSeconds(3);
  private static final Duration PING_TIMEOUT = Duration.ofSeconds(2);

  private final EtcdConfig config;
  private final EtcdKeys keys;
  private final EtcdConnection connection;
  private final Set<EtcdWatch> watches = ConcurrentHashMap.newKeySet();
  private final ClientEpoch epoch;
  private final TxnPipeline txns;
  private final EtcdSpace space;
  private volatile boolean closed;

  private EtcdMetaStore(
      EtcdConfig config,
      Threads threads,
      Rng rng,
      ClientBuilder builder,
      @Nullable SSLSocketFactory tls) {
    this.config = config;
    this.keys = new EtcdKeys(config.root());
    this.connection =
        new EtcdConnection(
            config,
            threads,
            rng.nextInt(config.uris().size()),
            endpoint ->
                builder
                    .copy()
                    .endpoints(endpoint)
                    .interceptors(
                        List.of(
                            new UnaryDeadlineInterceptor(config.requestTimeout()),
                            new KeepAliveInterceptor()))
                    .build(),
            () -> watches.forEach(EtcdWatch::resume));
    String epochKey =
        config.rootPath() + "/clients/" + String.format(Locale.ROOT, "%016x", rng.nextLong());
    this.epoch = new ClientEpoch(connection, EtcdKeys.bytes(epochKey));
    this.txns = new TxnPipeline(connection, keys, epoch);
    this.space =
        new EtcdSpace(
            config,
            member ->
                Futures.call(() ->
                    connection.client().getMaintenanceClient().statusMember(member.toString())),
            tls);
  }

  /// Creates a store that connects lazily. Requests fail with IO_FAILED while etcd is unreachable.
  ///
  /// @param rng generates the client id, so it must be seeded differently in each process
  /// @throws DbException PARAMETER_INVALID if a TLS file is missing or malformed
  public static EtcdMetaStore open(EtcdConfig config, Threads threads, Rng rng) {
    ClientBuilder builder =
        Client.builder()
            .maxInboundMessageSize(MAX_RESPONSE_BYTES)
            .keepaliveTime(PING_INTERVAL)
            .keepaliveTimeout(PING_TIMEOUT)
            .keepaliveWithoutCalls(true);
    SSLSocketFactory tls = null;
    if (config.sslEnabled()) {
      SslContext context = EtcdTls.context(config);
      builder.sslContext(context);
      tls = ((JdkSslContext) context).context().getSocketFactory();
    }
    if (config.authEnabled()) {
      builder.user(EtcdKeys.bytes(config.userName())).password(EtcdKeys.bytes(config.password()));
    }
    return new EtcdMetaStore(config, threads, rng, builder, tls);
  }

  private static <T> CompletableFuture<T> translateErrors(CompletableFuture<T> result) {
    return result.exceptionallyCompose(
        failure -> CompletableFuture.failedFuture(EtcdErrors.translate(failure)));
  }

  @Override
  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return range(KeyRange.single(key), 1).thenApply(found -> found.entries().stream().findFirst());
  }

  @Override
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
    return readPages(range, limit, new ArrayList<>(), 0);
  }

  /// Appends the pages of `rest` to `found`. A `revision` of 0 reads the latest one, which the
  /// later pages then reuse.
  private CompletableFuture<RangeResult> readPages(
      KeyRange rest, int limit, List<KeyValue> found, long revision) {
    int size = Math.min(PAGE_SIZE, limit - found.size());
    GetOption option =
        GetOption.builder()
            .withRange(keys.rangeEnd(rest))
            .withLimit(size)
            .withRevision(revision)
            .build();
    CompletableFuture<GetResponse> read =
        connection.send(client -> client.getKVClient().get(keys.rangeStart(rest), option));
    return translateErrors(read)
        .thenCompose(response -> {
          response.getKvs().forEach(entry -> found.add(keys.entry(entry)));
          long readRevision = revision > 0 ? revision : response.getHeader().getRevision();
          if (!response.isMore() || found.size() >= limit) {
            return CompletableFuture.completedFuture(
                new RangeResult(found, readRevision, response.isMore()));
          }
          return readPages(rest.after(found.getLast().key()), limit, found, readRevision);
        });
  }

  @Override
  public CompletableFuture<TxnResult> txn(Txn txn) {
    int operations = TxnBatch.operations(txn);
    if (operations > TxnBatch.MAX_OPERATIONS) {
      return CompletableFuture.failedFuture(
          DbException.withMessageSuffix(
              ErrorCode.PARAMETER_TOO_LARGE,
              "transaction of "
                  + operations
                  + " operations exceeds etcd's limit of "
                  + TxnBatch.MAX_OPERATIONS));
    }
    return txns.submit(txn);
  }

  @Override
  public CompletableFuture<Watch> watch(String prefix, Executor executor, WatchListener listener) {
    // jetcd replaces an expired token for a read, but not for a watch.
    return config.authEnabled()
        ? translateErrors(connection.send(connection::ping))
            .thenCompose(_ -> startWatch(prefix, executor, listener))
        : startWatch(prefix, executor, listener);
  }

  private CompletableFuture<Watch> startWatch(
      String prefix, Executor executor, WatchListener listener) {
    KeyRange range = KeyRange.prefix(prefix);
    WatchOption.Builder option =
        WatchOption.builder().withRange(keys.rangeEnd(range)).withCreateNotify(true);
    EtcdWatch watch =
        new EtcdWatch(
            keys,
            new WatchQueue(executor, listener),
            (revision, attempt) ->
                connection
                    .client()
                    .getWatchClient()
                    .watch(keys.rangeStart(range), option.withRevision(revision).build(), attempt));
    watches.add(watch);
    Futures.onSuccess(watch.closed(), _ -> watches.remove(watch));
    CompletableFuture<Watch> started =
        connection.send(_ -> {
          watch.resume();
          return watch.started();
        });
    return translateErrors(started)
        .whenComplete((_, failure) -> {
          if (failure != null) {
            watch.close();
          }
        });
  }

  @Override
  public CompletableFuture<LeaseId> grantLease(Duration ttl) {
    if (ttl.isNegative() || ttl.isZero()) {
      return CompletableFuture.failedFuture(DbException.invalid("lease time", "above zero", ttl));
    }
    // Rounds up to whole seconds.
    long seconds = ttl.plusSeconds(1).minusNanos(1).toSeconds();
    return translateErrors(connection.send(client -> client.getLeaseClient().grant(seconds)))
        .thenApply(grant -> new LeaseId(grant.getID()));
  }

  @Override
  public CompletableFuture<Void> keepAlive(LeaseId lease) {
    // etcd checks the token for each renewal. jetcd replaces an expired one for a read, but not
    // for a renewal.
    return translateErrors(
        renew(lease)
            .exceptionallyCompose(failure ->
                EtcdErrors.isTokenRejected(failure)
                    ? connection.send(connection::ping).thenCompose(_ -> renew(lease))
                    : CompletableFuture.failedFuture(failure)));
  }

  private CompletableFuture<Void> renew(LeaseId lease) {
    return connection
        .send(client -> client.getLeaseClient().keepAliveOnce(lease.value()))
        .thenAccept(_ -> {});
  }

  @Override
  public CompletableFuture<Void> revokeLease(LeaseId lease) {
    return connection
        .send(client -> client.getLeaseClient().revoke(lease.value()))
        .thenAccept(_ -> {})
        .exceptionallyCompose(failure ->
            EtcdErrors.isLeaseNotFound(failure)
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.failedFuture(EtcdErrors.translate(failure)));
  }

  @Override
  public Optional<HealthProblem> checkSpace() {
    return closed ? Optional.empty() : space.check();
  }

  @Override
  public void close() {
    if (closed) {
      return;
    }
    try {
      txns.close().get(config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      log.atWarn().setCause(e).log("closing with transactions still in flight");
    }
    closed = true;
    epoch.close();
    connection.close();
  }
}
