package io.elanus.engine.log.embedded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Tasks;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Serializes the operations on one log of an [EmbeddedWal]. Queued appends are written as a group
/// with a single fsync and complete in submission order.
///
/// Thread-safe: `queueLock` guards the queue; the files are confined to the writer loop.
final class GroupCommitWriter {
  private static final Logger log = LoggerFactory.getLogger(GroupCommitWriter.class);

  /// An operation queued for the writer loop.
  private sealed interface Work {
    void fail(DbException error);
  }

  private record Append(
      EmbeddedWalLog owner,
      List<ByteBuffer> records,
      long bytes,
      CompletableFuture<List<MessageId>> future)
      implements Work {
    @Override
    public void fail(DbException error) {
      future.completeExceptionally(error);
    }
  }

  private interface IoCall<T> {
    T run() throws IOException;
  }

  /// An operation other than an append, which runs alone between groups.
  private record ControlTask<T>(IoCall<T> call, CompletableFuture<T> future) implements Work {
    void run(GroupCommitWriter owner) {
      try {
        future.complete(call.run());
      } catch (DbException e) {
        fail(e);
      } catch (IOException | RuntimeException e) {
        fail(WalErrors.ioFailed(owner.deps.pchannel(), "operation failed", e));
      }
    }

    @Override
    public void fail(DbException error) {
      future.completeExceptionally(error);
    }
  }

  private final SegmentedLog.Deps deps;
  private final EmbeddedWalOptions options;
  private final Loop writer;
  private final Object queueLock = new Object();

  @GuardedBy("queueLock")
  private final ArrayDeque<Work> queue = new ArrayDeque<>();

  @GuardedBy("queueLock")
  private long queuedBytes;

  @GuardedBy("queueLock")
  private boolean scheduled;

  @GuardedBy("queueLock")
  private boolean closed;

  private @Nullable SegmentedLog segmentedLog;

  /// The handle that may append; all earlier handles are fenced.
  private @Nullable EmbeddedWalLog current;

  GroupCommitWriter(SegmentedLog.Deps deps, Loop writer) {
    this.deps = deps;
    this.options = deps.options();
    this.writer = writer;
  }

  /// Recovers the log on first use, persists `term` and fences the previous handle.
  CompletableFuture<WalLog> open(long term, WalOpenOptions openOptions) {
    return submitControl(() -> {
      SegmentedLog openLog = segmentedLog;
      long highWater = openOptions.requiredEnd().value();
      if (openLog == null) {
        openLog = SegmentedLog.open(deps, highWater);
        segmentedLog = openLog;
      }
      if (term < openLog.term()) {
        throw WalErrors.fenced(deps.pchannel(), term);
      }
      openLog.checkReaches(highWater);
      openLog.setTerm(term);
      EmbeddedWalLog previous = current;
      if (previous != null) {
        previous.fence();
      }
      EmbeddedWalLog opened = new EmbeddedWalLog(this, openLog, term);
      current = opened;
      return opened;
    });
  }

  CompletableFuture<List<MessageId>> append(EmbeddedWalLog owner, List<ByteBuffer> records) {
    long bytes = 0;
    for (ByteBuffer record : records) {
      if (record.remaining() > options.maxRecordBytes()) {
        return CompletableFuture.failedFuture(
            WalErrors.recordTooLarge(
                deps.pchannel(), record.remaining(), options.maxRecordBytes()));
      }
      bytes += RecordFrame.bytesOf(record);
    }
    return submit(new Append(owner, List.copyOf(records), bytes, new CompletableFuture<>()));
  }

  private CompletableFuture<List<MessageId>> submit(Append append) {
    synchronized (queueLock) {
      if (closed) {
        append.fail(WalErrors.closed(deps.pchannel()));
        return append.future();
      }
      if (queuedBytes > 0 && queuedBytes + append.bytes() > options.maxQueuedBytes()) {
        append.fail(WalErrors.tooManyAppends(deps.pchannel()));
        return append.future();
      }
      queuedBytes += append.bytes();
      if (!enqueue(append)) {
        return append.future();
      }
    }
    schedule();
    return append.future();
  }

  CompletableFuture<Void> truncate(long before) {
    return submitControl(
            () -> {
              requireOpen().truncate(before);
              return true;
            })
        .thenAccept(_ -> {});
  }

  CompletableFuture<MessageId> persistHighWater() {
    return submitControl(() -> {
      requireOpen().persistMark();
      return new MessageId(requireOpen().lastSequence());
    });
  }

  private SegmentedLog requireOpen() {
    SegmentedLog openLog = segmentedLog;
    if (openLog == null) {
      throw WalErrors.closed(deps.pchannel());
    }
    return openLog;
  }

  private <T> CompletableFuture<T> submitControl(IoCall<T> call) {
    ControlTask<T> control = new ControlTask<>(call, new CompletableFuture<>());
    boolean wake;
    synchronized (queueLock) {
      if (closed) {
        control.fail(WalErrors.closed(deps.pchannel()));
        return control.future();
      }
      wake = enqueue(control);
    }
    if (wake) {
      schedule();
    }
    return control.future();
  }

  /// Queues `work` and returns whether the caller must schedule the writer.
  @GuardedBy("queueLock")
  private boolean enqueue(Work work) {
    queue.add(work);
    boolean wake = !scheduled;
    scheduled = true;
    return wake;
  }

  private void schedule() {
    if (!Tasks.tryExecute(writer, this::drain)) {
      List<Work> rejected;
      synchronized (queueLock) {
        rejected = List.copyOf(queue);
        queue.clear();
        queuedBytes = 0;
        scheduled = false;
      }
      rejected.forEach(work -> work.fail(WalErrors.closed(deps.pchannel())));
    }
  }

  /// Runs the queued work in order until none is left, combining consecutive appends into groups.
  private void drain() {
    while (true) {
      ControlTask<?> control = null;
      List<Append> group = new ArrayList<>();
      synchronized (queueLock) {
        if (queue.isEmpty()) {
          scheduled = false;
          return;
        }
        if (queue.peek() instanceof ControlTask<?> next) {
          control = next;
          queue.remove();
        } else {
          takeGroup(group);
        }
      }
      if (control != null) {
        control.run(this);
      } else {
        write(group);
      }
    }
  }

  @GuardedBy("queueLock")
  private void takeGroup(List<Append> group) {
    long bytes = 0;
    while (queue.peek() instanceof Append next) {
      if (!group.isEmpty() && bytes + next.bytes() > options.groupBytes()) {
        break;
      }
      bytes += next.bytes();
      queue.remove();
      group.add(next);
    }
    queuedBytes -= bytes;
  }

  private void write(List<Append> group) {
    List<Append> accepted = new ArrayList<>(group.size());
    List<ByteBuffer> records = new ArrayList<>();
    for (Append append : group) {
      if (append.owner() == current) {
        accepted.add(append);
        records.addAll(append.records());
      } else {
        append.fail(WalErrors.fenced(deps.pchannel(), append.owner().term()));
      }
    }
    if (accepted.isEmpty()) {
      return;
    }
    long sequence;
    try {
      sequence = requireOpen().append(records);
    } catch (IOException | RuntimeException e) {
      DbException error =
          e instanceof DbException dbError
              ? dbError
              : WalErrors.ioFailed(deps.pchannel(), "append failed", e);
      accepted.forEach(append -> append.fail(error));
      return;
    }
    refreshMark();
    for (Append append : accepted) {
      List<MessageId> ids = new ArrayList<>(append.records().size());
      for (int i = 0; i < append.records().size(); i++) {
        ids.add(new MessageId(sequence++));
      }
      append.future().complete(ids);
    }
  }

  private void refreshMark() {
    try {
      requireOpen().refreshMark();
    } catch (IOException e) {
      // The records are durable regardless; only loss detection lags until the next mark is
      // written.
      log.atWarn()
          .addKeyValue("pchannel", deps.pchannel())
          .setCause(e)
          .log("failed to write the durable mark");
    }
  }

  /// Drains the queue, then closes the files.
  void close() {
    ControlTask<Boolean> last = new ControlTask<>(this::closeFiles, new CompletableFuture<>());
    boolean wake;
    synchronized (queueLock) {
      if (closed) {
        return;
      }
      wake = enqueue(last);
      closed = true;
    }
    if (wake) {
      schedule();
    }
    CompletableFuture<Boolean> done = last.future();
    writer.close();
    if (done.isCompletedExceptionally()) {
      log.atWarn().addKeyValue("pchannel", deps.pchannel()).log("failed to close the log cleanly");
    }
  }

  private boolean closeFiles() throws IOException {
    SegmentedLog open = segmentedLog;
    segmentedLog = null;
    if (open != null) {
      open.close();
    }
    return true;
  }

  int maxRecordBytes() {
    return options.maxRecordBytes();
  }
}
