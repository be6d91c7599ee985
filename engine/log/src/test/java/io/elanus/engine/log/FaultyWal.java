package io.elanus.engine.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A [WalBackend] decorator that can fail reads and appends, or delay the acknowledgment of appends
/// that have been written.
///
/// Thread-safe: guarded by `lock`. Futures complete outside the lock.
public final class FaultyWal implements WalBackend {
  private final WalBackend wal;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final List<Runnable> held = new ArrayList<>();

  @GuardedBy("lock")
  private boolean holding;

  @GuardedBy("lock")
  private int failures;

  @GuardedBy("lock")
  private @Nullable DbException failure;

  @GuardedBy("lock")
  private int appends;

  @GuardedBy("lock")
  private @Nullable DbException readFailure;

  private volatile int maxRecordBytes = Integer.MAX_VALUE;

  /// Overrides [WalLog#positionWithin] unless it is [MessageId#NONE].
  public volatile MessageId horizon = MessageId.NONE;

  public FaultyWal(WalBackend wal) {
    this.wal = wal;
  }

  /// Fails the next `count` appends with `error` without writing them.
  public void failNextAppends(int count, DbException error) {
    synchronized (lock) {
      failures = count;
      failure = error;
    }
  }

  /// Sets the record limit of the logs that are opened afterwards.
  public void limitRecordsTo(int bytes) {
    maxRecordBytes = bytes;
  }

  /// Makes the next call to [WalLog#read] throw `error`.
  public void failNextRead(DbException error) {
    synchronized (lock) {
      readFailure = error;
    }
  }

  /// Delays the completion of appends until [#release] or [#releaseOne].
  public void holdCompletions() {
    synchronized (lock) {
      holding = true;
    }
  }

  /// Completes the oldest held append, or returns false if there is none.
  public boolean releaseOne() {
    Runnable completion;
    synchronized (lock) {
      if (held.isEmpty()) {
        return false;
      }
      completion = held.removeFirst();
    }
    completion.run();
    return true;
  }

  /// Completes all held appends in order and stops holding.
  public void release() {
    synchronized (lock) {
      holding = false;
    }
    boolean more;
    do {
      more = releaseOne();
    } while (more);
  }

  /// Returns the number of held completions.
  public int heldCount() {
    synchronized (lock) {
      return held.size();
    }
  }

  /// Returns the number of batches submitted.
  public int appendCount() {
    synchronized (lock) {
      return appends;
    }
  }

  @Override
  public WalIdentity identity(String channelPrefix) {
    return wal.identity(channelPrefix);
  }

  @Override
  public CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions options) {
    return wal.open(pchannel, term, options).thenApply(Log::new);
  }

  @Override
  public void close() {
    wal.close();
  }

  private void completeOrHold(Runnable completion) {
    synchronized (lock) {
      if (holding) {
        held.add(completion);
        return;
      }
    }
    completion.run();
  }

  private final class Log implements WalLog {
    private final WalLog log;
    private final int limit = maxRecordBytes;

    Log(WalLog log) {
      this.log = log;
    }

    @Override
    public PChannel pchannel() {
      return log.pchannel();
    }

    @Override
    public long term() {
      return log.term();
    }

    @Override
    public int maxRecordBytes() {
      return Math.min(limit, log.maxRecordBytes());
    }

    @Override
    public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
      for (ByteBuffer record : records) {
        if (record.remaining() > limit) {
          return CompletableFuture.failedFuture(
              WalErrors.recordTooLarge(pchannel(), record.remaining(), limit));
        }
      }
      CompletableFuture<List<MessageId>> future = new CompletableFuture<>();
      DbException error = null;
      synchronized (lock) {
        appends++;
        if (failures > 0) {
          failures--;
          error = failure;
        }
      }
      if (error != null) {
        DbException rejected = error;
        completeOrHold(() -> future.completeExceptionally(rejected));
        return future;
      }
      log.append(records)
          .whenComplete((ids, failed) ->
              completeOrHold(() -> {
                if (failed != null) {
                  future.completeExceptionally(failed);
                } else {
                  future.complete(ids);
                }
              }));
      return future;
    }

    @Override
    public WalReader read(MessageId from) {
      synchronized (lock) {
        DbException error = readFailure;
        readFailure = null;
        if (error != null) {
          throw error;
        }
      }
      return log.read(from);
    }

    @Override
    public CompletableFuture<Void> truncate(MessageId before) {
      return log.truncate(before);
    }

    @Override
    public CompletableFuture<MessageId> persistHighWater() {
      return log.persistHighWater();
    }

    @Override
    public MessageId positionWithin(int downloads) {
      return horizon.isNone() ? log.positionWithin(downloads) : horizon;
    }

    @Override
    public MessageId firstId() {
      return log.firstId();
    }

    @Override
    public MessageId lastId() {
      return log.lastId();
    }

    @Override
    public void close() {
      log.close();
    }
  }
}
