package io.elanus.adapter.kafka;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.DescribeClusterOptions;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.KafkaException;
import org.jspecify.annotations.Nullable;

/// A [WalBackend] on Kafka 4. Each PChannel has a single-partition topic for its records and a
/// compacted topic for its writer epochs. Clients connect lazily.
///
/// The fencing protocol is described in docs/internals/decisions/0008-kafka-writer-fencing.md.
///
/// Thread-safe.
public final class KafkaWal implements WalBackend {
  private final KafkaConfig config;
  private final Threads threads;
  private final KafkaClientFactory clients;
  private final ConsumerPool consumers;
  private final Object lock = new Object();
  private final SizeLimits limits;

  @GuardedBy("lock")
  private final List<KafkaLog> logs = new ArrayList<>();

  @GuardedBy("lock")
  private @Nullable Connection connection;

  @GuardedBy("lock")
  private boolean closed;

  /// Created when the first log is opened, because its settings depend on the brokers' limits.
  @GuardedBy("lock")
  private @Nullable KafkaProducer<byte[], byte[]> producer;

  /// The clients shared by all logs.
  private record Connection(
      Admin admin, KafkaTopics topics, FenceMonitor monitor, Loop completions) {}

  /// Creates a backend without connecting to the brokers.
  ///
  /// @throws DbException PARAMETER_INVALID if the TLS settings conflict or name an unusable file
  public KafkaWal(KafkaConfig config, Threads threads) {
    this(config, threads, new KafkaClientFactory(config));
  }

  KafkaWal(KafkaConfig config, Threads threads, KafkaClientFactory clients) {
    this.config = config;
    this.limits = new SizeLimits(config);
    this.threads = threads;
    this.clients = clients;
    this.consumers = new ConsumerPool(clients, config.requestTimeout());
  }

  private Connection connection() {
    synchronized (lock) {
      if (closed) {
        throw closed();
      }
      Connection open = connection;
      if (open == null) {
        try {
          Admin admin = clients.admin();
          open =
              new Connection(
                  admin,
                  new KafkaTopics(admin, config),
                  new FenceMonitor(clients, threads),
                  threads.loop("kafka/completions", 1 << 20));
        } catch (KafkaException e) {
          Throwable cause = e.getCause() == null ? e : e.getCause();
          throw DbException.withMessageSuffix(
                  ErrorCode.IO_FAILED,
                  "invalid Kafka settings (" + config + "): " + cause.getMessage())
              .causedBy(e);
        }
        connection = open;
      }
      return open;
    }
  }

  private KafkaProducer<byte[], byte[]> producer(Admin admin) {
    int maxRequestBytes = limits.maxRequestBytes(admin);
    synchronized (lock) {
      if (closed) {
        throw closed();
      }
      if (producer == null) {
        producer = clients.producer(maxRequestBytes);
      }
      return producer;
    }
  }

  @Override
  public CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions options) {
    synchronized (lock) {
      if (closed) {
        return CompletableFuture.failedFuture(WalErrors.closed(pchannel));
      }
    }
    return CompletableFuture.supplyAsync(
        () -> openNow(pchannel, term, options), threads.blocking("kafka/open/" + pchannel));
  }

  @Override
  public WalIdentity identity(String channelPrefix) {
    return new IdentityTopic(
        channelPrefix, () -> connection().topics, () -> producer(connection().admin), consumers);
  }

  @Override
  public CompletableFuture<Void> checkRetention(String channelPrefix) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            connection().topics.checkRetention(channelPrefix);
          } catch (KafkaException | ExecutionException | TimeoutException e) {
            throw DbException.withMessageSuffix(
                    ErrorCode.IO_FAILED,
                    "cannot read the settings of the Kafka topics: " + Futures.unwrap(e))
                .causedBy(e);
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw closed();
          }
        },
        threads.blocking("kafka/retention"));
  }

  /// Commits a new [WriterEpoch] and checks for data loss. Blocks.
  private WalLog openNow(PChannel pchannel, long term, WalOpenOptions options) {
    Connection open = connection();
    KafkaLogOpener.Opened opened =
        new KafkaLogOpener(clients, consumers, open.topics, config, pchannel)
            .open(term, options.requiredEnd());
    try {
      List<WriterEpoch> epochs = opened.epochs();
      // Truncated records count toward the high-water mark.
      long lastKnown = opened.last() < 0 && epochs.size() > 1 ? opened.begin() - 1 : opened.last();
      if (options.requiredEnd().value() > lastKnown) {
        throw WalErrors.endsBeforeHighWater(pchannel, lastKnown, options.requiredEnd());
      }
      // Loads the topic's metadata, which the first append would otherwise wait for.
      producer(open.admin).partitionsFor(pchannel.name());
      return register(
          new KafkaLog(
              new KafkaLog.Deps(
                  consumers,
                  producer(open.admin),
                  open.admin,
                  open.monitor,
                  open.completions,
                  threads,
                  config,
                  limits),
              pchannel,
              epochs,
              opened.first(),
              lastKnown),
          open.monitor);
    } catch (KafkaException e) {
      throw WalErrors.ioFailed(pchannel, "cannot be opened", e);
    }
  }

  private KafkaLog register(KafkaLog log, FenceMonitor monitor) {
    synchronized (lock) {
      if (closed) {
        throw WalErrors.closed(log.pchannel());
      }
      logs.removeIf(other -> other.drained().isDone());
      logs.add(log);
    }
    monitor.add(log);
    return log;
  }

  private static DbException closed() {
    return DbException.withMessageSuffix(ErrorCode.CHANNEL_NOT_AVAILABLE, "the log is closed");
  }

  /// Probes the brokers with a DescribeCluster request.
  @Override
  public CompletableFuture<Void> checkReachable(Duration timeout) {
    synchronized (lock) {
      if (closed) {
        return CompletableFuture.failedFuture(closed());
      }
    }
    DescribeClusterOptions options =
        new DescribeClusterOptions().timeoutMs(Math.toIntExact(timeout.toMillis()));
    return CompletableFuture.supplyAsync(this::connection, threads.blocking("kafka/reach"))
        .thenCompose(open -> open.admin.describeCluster(options).clusterId().toCompletionStage())
        .thenAccept(_ -> {})
        .exceptionallyCompose(failure -> {
          Throwable cause = failure.getCause() == null ? failure : failure.getCause();
          return CompletableFuture.failedFuture(
              DbException.withMessageSuffix(
                      ErrorCode.IO_FAILED, config + " cannot be reached: " + cause.getMessage())
                  .causedBy(cause)
                  .asRetriable());
        });
  }

  @Override
  public void close() {
    Connection open;
    KafkaProducer<byte[], byte[]> sender;
    List<KafkaLog> openLogs;
    synchronized (lock) {
      if (closed) {
        return;
      }
      closed = true;
      open = connection;
      sender = producer;
      openLogs = List.copyOf(logs);
    }
    openLogs.forEach(KafkaLog::close);
    try {
      Futures.allOf(openLogs, KafkaLog::drained)
          .get(config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      openLogs.forEach(KafkaLog::abandon);
    }
    consumers.close();
    if (open != null) {
      open.monitor.close();
      // Whatever is still pending has been abandoned.
      if (sender != null) {
        sender.close(Duration.ZERO);
      }
      open.admin.close(Duration.ZERO);
      open.completions.close();
    }
  }
}
