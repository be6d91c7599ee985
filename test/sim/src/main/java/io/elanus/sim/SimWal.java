package io.elanus.sim;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// One process's connection to a remote WAL. Appends are written and acknowledged in call order,
/// each after a random latency. If the process dies, only a prefix of its in-flight appends is
/// written. An append occasionally fails without writing anything.
///
/// Confined to the simulation thread.
final class SimWal implements WalBackend {
  /// The WAL's address in the [SimNetwork].
  static final String HOST = "wal";

  private static final int FAIL_ONE_IN = 400;
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(30);

  private final WalBackend log;
  private final SimScheduler scheduler;
  private final SimNetwork network;
  private final SimMachine machine;
  private final Rng rng;
  private final Mutation mutation;

  SimWal(
      WalBackend log,
      SimScheduler scheduler,
      SimNetwork network,
      SimMachine machine,
      Rng rng,
      Mutation mutation) {
    this.mutation = mutation;
    this.log = log;
    this.scheduler = scheduler;
    this.network = network;
    this.machine = machine;
    this.rng = rng;
  }

  @Override
  public CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions options) {
    CompletableFuture<WalLog> opened = new CompletableFuture<>();
    if (isCut()) {
      return failAfter(REQUEST_TIMEOUT, opened);
    }
    scheduler.after(
        network.latencyNanos(),
        () ->
            Futures.onComplete(
                log.open(pchannel, term, options),
                (handle, failure) ->
                    afterLatency(() -> {
                      if (failure == null) {
                        opened.complete(new Log(handle));
                      } else {
                        opened.completeExceptionally(failure);
                      }
                    })));
    return opened;
  }

  @Override
  public WalIdentity identity(String channelPrefix) {
    return log.identity(channelPrefix);
  }

  @Override
  public CompletableFuture<Void> checkReachable(Duration timeout) {
    CompletableFuture<Void> reached = new CompletableFuture<>();
    if (isCut()) {
      return failAfter(timeout, reached);
    }
    scheduler.after(
        network.addedNanos(machine.name(), HOST), () -> afterLatency(() -> reached.complete(null)));
    return reached;
  }

  private boolean isCut() {
    return network.isPartitioned(machine.name(), HOST);
  }

  @CanIgnoreReturnValue
  private <T> CompletableFuture<T> failAfter(Duration timeout, CompletableFuture<T> response) {
    machine
        .timers()
        .after(
            timeout,
            machine.networkExecutor(),
            () -> response.completeExceptionally(unreachable()));
    return response;
  }

  private static DbException unreachable() {
    return DbException.withMessageSuffix(ErrorCode.IO_FAILED, "simulated: the WAL is unreachable")
        .asRetriable();
  }

  private void afterLatency(Runnable task) {
    scheduler.after(network.latencyNanos(), () -> machine.networkExecutor().execute(task));
  }

  @Override
  public void close() {}

  private final class Log implements WalLog {
    private final WalLog handle;
    private final Loop responses;
    private long lastWriteNanos;
    private long lastResponseNanos;
    private long timesOutAtNanos;

    /// Whether an append of the dead process has been lost, after which all later ones are lost
    /// too.
    private boolean lostConnection;

    /// The last id returned by [#predictIds], or -1.
    private long predicted = -1;

    Log(WalLog handle) {
      this.handle = handle;
      this.responses = machine.blockingLoop("wal/" + handle.pchannel(), Integer.MAX_VALUE);
    }

    @Override
    public PChannel pchannel() {
      return handle.pchannel();
    }

    @Override
    public long term() {
      return handle.term();
    }

    @Override
    public long downloadsFrom(MessageId from) {
      return handle.downloadsFrom(from);
    }

    @Override
    public MessageId positionWithin(int downloads) {
      return handle.positionWithin(downloads);
    }

    @Override
    public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
      List<ByteBuffer> copies = new ArrayList<>(records.size());
      for (ByteBuffer record : records) {
        ByteBuffer copy = ByteBuffer.allocate(record.remaining());
        copy.put(record.duplicate()).flip();
        copies.add(copy);
      }
      CompletableFuture<List<MessageId>> response = new CompletableFuture<>();
      if (mutation == Mutation.WAL_ACKS_BEFORE_WRITE) {
        responses.execute(() -> response.complete(predictIds(copies.size())));
      }
      if (mutation == Mutation.WAL_SWAPS_BATCHES && rng.nextInt(20) == 0) {
        scheduler.after(20_000_000, () -> write(copies, response));
        return response;
      }
      lastWriteNanos =
          Math.max(
              lastWriteNanos + 1,
              scheduler.nowNanos() + network.storeLatencyNanos(machine.name(), HOST));
      scheduler.after(lastWriteNanos - scheduler.nowNanos(), () -> write(copies, response));
      return response;
    }

    /// Returns the ids that the next `count` records would get, for mutations that acknowledge
    /// without writing.
    private List<MessageId> predictIds(int count) {
      predicted = Math.max(predicted, handle.lastId().value());
      List<MessageId> ids = new ArrayList<>(count);
      for (int i = 0; i < count; i++) {
        ids.add(new MessageId(++predicted));
      }
      return ids;
    }

    private CompletableFuture<List<MessageId>> store(List<ByteBuffer> records) {
      return switch (mutation) {
        case WAL_LOSES_A_BATCH ->
            rng.nextInt(60) == 0
                ? CompletableFuture.completedFuture(predictIds(records.size()))
                : handle.append(records);
        case WAL_WRITES_TWICE -> {
          if (rng.nextInt(60) == 0) {
            Futures.detach("a duplicate append", handle.append(records));
          }
          yield handle.append(records);
        }
        default -> handle.append(records);
      };
    }

    /// Executes an append that has reached the WAL and schedules its response after all earlier
    /// ones.
    private void write(List<ByteBuffer> records, CompletableFuture<List<MessageId>> response) {
      if (machine.isDead() && mutation == Mutation.WAL_ACKS_BEFORE_WRITE) {
        return;
      }
      if (machine.isDead()) {
        // A prefix of the appends sent before the crash may still arrive.
        lostConnection |= rng.nextInt(3) == 0;
        if (!lostConnection) {
          Futures.detach("an append of a dead machine", store(records));
        }
        return;
      }
      if (isCut() || scheduler.nowNanos() < timesOutAtNanos) {
        // Like a Kafka producer, the log writes nothing after an append that is still unanswered.
        if (scheduler.nowNanos() >= timesOutAtNanos) {
          timesOutAtNanos = scheduler.nowNanos() + REQUEST_TIMEOUT.toNanos();
        }
        failAfter(Duration.ofNanos(timesOutAtNanos - scheduler.nowNanos()), response);
        return;
      }
      CompletableFuture<List<MessageId>> written =
          !network.areStoresReliable() && rng.nextInt(FAIL_ONE_IN) == 0
              ? CompletableFuture.failedFuture(
                  DbException.withMessageSuffix(ErrorCode.IO_FAILED, "simulated: write failed"))
              : store(records);
      Futures.onComplete(
          written,
          (ids, failure) -> {
            lastResponseNanos =
                Math.max(lastResponseNanos + 1, scheduler.nowNanos() + network.latencyNanos());
            scheduler.after(
                lastResponseNanos - scheduler.nowNanos(),
                () ->
                    responses.execute(() -> {
                      if (failure == null) {
                        response.complete(ids);
                      } else {
                        response.completeExceptionally(failure);
                      }
                    }));
          });
    }

    @Override
    public WalReader read(MessageId from) {
      return handle.read(from);
    }

    @Override
    public CompletableFuture<Void> truncate(MessageId before) {
      CompletableFuture<Void> done = new CompletableFuture<>();
      afterLatency(() ->
          Futures.onComplete(
              handle.truncate(before),
              (_, failure) -> {
                if (failure == null) {
                  done.complete(null);
                } else {
                  done.completeExceptionally(failure);
                }
              }));
      return done;
    }

    @Override
    public CompletableFuture<MessageId> persistHighWater() {
      return handle.persistHighWater();
    }

    @Override
    public MessageId firstId() {
      return handle.firstId();
    }

    @Override
    public MessageId lastId() {
      return handle.lastId();
    }

    @Override
    public void close() {
      handle.close();
    }
  }
}
