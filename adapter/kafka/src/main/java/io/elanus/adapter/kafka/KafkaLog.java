package io.elanus.adapter.kafka;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.jspecify.annotations.Nullable;

/// A writer's handle to a log in Kafka. Appends are idempotent, non-transactional sends tagged with
/// the [WriterEpoch]. They are acknowledged once it is known that the marker of a later epoch does
/// not precede them, because records that land after such a marker are invalid. Consecutive offsets
/// leave no room for a marker, so the [FenceMonitor] has to read only across gaps.
///
/// A send with an unknown outcome closes the log and leaves the decision to the next epoch.
/// Subsequent sends may have succeeded, so records carry sequence numbers: the next epoch truncates
/// this one at the first gap, and nothing after a gap is acknowledged.
///
/// Thread-safe: guarded by `lock`. Futures complete in order on a single loop.
final class KafkaLog implements WalLog {
  /// Maximum number of batches that are waiting to be sent.
  private static final int MAX_IN_FLIGHT = 1 << 16;

  private static final long MAX_BYTES_IN_FLIGHT = 256L << 20;

  private static final long NONE = -1;

  /// The clients and executors that all logs share.
  record Deps(
      ConsumerPool consumers,
      KafkaProducer<byte[], byte[]> producer,
      Admin admin,
      FenceMonitor monitor,
      Loop completions,
      Threads threads,
      KafkaConfig config,
      SizeLimits limits) {}

  private final Deps deps;
  private final Executor blocking;
  private final Loop sendLoop;
  private final PChannel pchannel;
  private final long term;
  private final List<WriterEpoch> epochs;
  private final WriterEpoch ownEpoch;
  private final TopicPartition partition;
  private final int maxRecordBytes;
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final ArrayDeque<Batch> inFlight = new ArrayDeque<>();

  @GuardedBy("lock")
  private final PriorityQueue<OffsetWaiter> waiting =
      new PriorityQueue<>(Comparator.comparingLong(OffsetWaiter::offset));

  @GuardedBy("lock")
  private long bytesInFlight;

  /// The offset before which every record has been read by the [FenceMonitor] or sent by this log.
  @GuardedBy("lock")
  private long read;

  /// The latest *run*: the offsets from `runStart` to just before `runEnd` are this log's records.
  @GuardedBy("lock")
  private long runStart = NONE;

  @GuardedBy("lock")
  private long runEnd = NONE;

  /// The offset of the first marker of a later epoch, or `Long.MAX_VALUE` if there is none.
  @GuardedBy("lock")
  private long fencedAt = Long.MAX_VALUE;

  /// The offset of the oldest retained valid record, or [#NONE].
  @GuardedBy("lock")
  private long first;

  /// The offset of the last acknowledged record, or [#NONE].
  @GuardedBy("lock")
  private long last;

  /// The failure of a send, after which nothing more is sent.
  @GuardedBy("lock")
  private @Nullable Exception failure;

  /// The error of the first failed batch, which also fails all later batches.
  @GuardedBy("lock")
  private @Nullable DbException batchError;

  @GuardedBy("lock")
  private @Nullable DbException closeReason;

  /// The sequence of the next record. Confined to `sendLoop`.
  private long nextSequence;

  /// The value of `read` if the last check found the log waiting for the monitor, else [#NONE].
  @GuardedBy("lock")
  private long stalledAt = NONE;

  /// Creates the handle for a newly committed epoch. Blocks while it looks up the record limit.
  ///
  /// @param epochs all epochs of the log, ending with this writer's
  /// @param first the offset of the first valid record, or -1
  /// @param last the offset of the last valid record, or -1
  KafkaLog(Deps deps, PChannel pchannel, List<WriterEpoch> epochs, long first, long last) {
    this.deps = deps;
    this.blocking = deps.threads.blocking("kafka/log/" + pchannel);
    this.sendLoop = deps.threads.blockingLoop("kafka/send/" + pchannel, MAX_IN_FLIGHT);
    this.pchannel = pchannel;
    this.epochs = List.copyOf(epochs);
    this.ownEpoch = epochs.getLast();
    this.term = ownEpoch.term();
    this.partition = KafkaTopics.logPartition(pchannel);
    this.first = first;
    this.last = last;
    this.read = ownEpoch.offset() + 1;
    this.maxRecordBytes = deps.limits.maxRecordBytes(deps.admin, partition.topic());
    Timers.Cancellable stallTimer =
        deps.threads
            .timers()
            .every(deps.config.requestTimeout(), deps.completions, this::abandonIfStalled);
    Futures.onSuccess(drained, _ -> stallTimer.cancel());
  }

  private record OffsetWaiter(long offset, CompletableFuture<Void> reached) {}

  /// One append: `offsets[i]` is the Kafka offset of record `i` once its send has completed.
  private static final class Batch {
    final long[] offsets;
    final long bytes;
    final CompletableFuture<List<MessageId>> result = new CompletableFuture<>();
    int pendingSends;
    @Nullable Exception failure;

    Batch(int records, long bytes) {
      this.offsets = new long[records];
      this.bytes = bytes;
      this.pendingSends = records;
    }

    long last() {
      return offsets.length == 0 ? NONE : offsets[offsets.length - 1];
    }

    List<MessageId> ids() {
      return Arrays.stream(offsets).mapToObj(MessageId::new).toList();
    }
  }

  @Override
  public PChannel pchannel() {
    return pchannel;
  }

  @Override
  public long term() {
    return term;
  }

  @Override
  public int maxRecordBytes() {
    return maxRecordBytes;
  }

  @Override
  public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
    long bytes = 0;
    for (ByteBuffer record : records) {
      if (record.remaining() > maxRecordBytes) {
        return CompletableFuture.failedFuture(
            WalErrors.recordTooLarge(pchannel, record.remaining(), maxRecordBytes));
      }
      bytes += record.remaining();
    }
    Batch batch = new Batch(records.size(), bytes);
    List<ByteBuffer> payloads = List.copyOf(records);
    synchronized (lock) {
      if (closeReason != null) {
        return CompletableFuture.failedFuture(closeReason);
      }
      if (bytesInFlight > 0 && bytesInFlight + bytes > MAX_BYTES_IN_FLIGHT) {
        return CompletableFuture.failedFuture(WalErrors.tooManyAppends(pchannel));
      }
      try {
        // Submit under the lock so that batches are sent in call order.
        sendLoop.execute(() -> send(batch, payloads));
      } catch (RejectedExecutionException e) {
        return CompletableFuture.failedFuture(WalErrors.tooManyAppends(pchannel).causedBy(e));
      }
      inFlight.add(batch);
      bytesInFlight += bytes;
    }
    return batch.result;
  }

  /// Sends a batch, blocking while the shared producer buffer is full. Must not be called with
  /// `lock` held: buffer space is freed only after callbacks that acquire it.
  @SuppressWarnings("FutureReturnValueIgnored") // The callback receives the outcome.
  private void send(Batch batch, List<ByteBuffer> records) {
    for (int i = 0; i < records.size(); i++) {
      int index = i;
      Exception before = failure();
      if (before != null) {
        onSendCompleted(batch, index, NONE, before);
        continue;
      }
      ByteBuffer record = records.get(i);
      byte[] value = new byte[record.remaining()];
      record.duplicate().get(value);
      ProducerRecord<byte[], byte[]> producerRecord =
          new ProducerRecord<>(partition.topic(), /* partition= */ 0, /* key= */ null, value);
      ownEpoch.addRecordHeaders(producerRecord.headers(), nextSequence++, lastOffset());
      try {
        deps.producer.send(
            producerRecord,
            (metadata, failure) -> {
              if (failure instanceof RecordTooLargeException) {
                deps.limits.onRefused(partition.topic(), record.remaining());
              }
              onSendCompleted(batch, index, failure == null ? metadata.offset() : NONE, failure);
            });
      } catch (KafkaException | IllegalStateException e) {
        onSendCompleted(batch, index, NONE, e);
      }
    }
    if (records.isEmpty()) {
      scheduleCompletion();
    }
  }

  private @Nullable Exception failure() {
    synchronized (lock) {
      return failure;
    }
  }

  /// The producer reports the successful sends to one partition in order.
  private void onSendCompleted(Batch batch, int index, long offset, @Nullable Exception reason) {
    boolean needsMonitor;
    synchronized (lock) {
      batch.pendingSends--;
      batch.offsets[index] = offset;
      Exception error = reason == null ? extendRun(offset) : reason;
      if (error != null) {
        batch.failure = error;
        failure = error;
      }
      if (batch.pendingSends > 0) {
        return;
      }
      needsMonitor = batch.last() >= read;
    }
    if (needsMonitor) {
      deps.monitor.resume();
    }
    scheduleCompletion();
  }

  /// Records a successful send. Returns an error if its offset shows that the brokers have lost
  /// earlier records.
  @GuardedBy("lock")
  private @Nullable Exception extendRun(long offset) {
    long lowest = Math.max(runEnd, startOffset());
    if (offset < lowest) {
      return new KafkaException(
          "the record got offset " + offset + ", expected at least " + lowest);
    }
    runStart = offset == runEnd ? runStart : offset;
    runEnd = offset + 1;
    read = skipOwnRecords(read);
    return null;
  }

  /// Returns the first offset from `offset` on that is not known to hold one of the writer's own
  /// records. The monitor need not fetch those, because they are not markers.
  long skipOwnRecords(long offset) {
    synchronized (lock) {
      return offset >= runStart && offset < runEnd ? runEnd : offset;
    }
  }

  private void scheduleCompletion() {
    if (!Tasks.tryExecute(deps.completions, this::completeBatches)) {
      markClosed(WalErrors.closed(pchannel));
      completeBatches();
    }
  }

  /// Completes, in order, the batches and waiters whose outcome is known.
  private void completeBatches() {
    List<Runnable> completions = new ArrayList<>();
    boolean empty;
    synchronized (lock) {
      for (Batch head = inFlight.peek(); head != null; head = inFlight.peek()) {
        DbException rejected = failureOf(head);
        boolean isConfirmed =
            head.pendingSends == 0 && head.failure == null && head.last() < this.read;
        if (rejected == null && !isConfirmed) {
          break;
        }
        inFlight.remove();
        bytesInFlight -= head.bytes;
        Batch batch = head;
        if (rejected != null) {
          completions.add(() -> batch.result.completeExceptionally(rejected));
          continue;
        }
        if (batch.offsets.length > 0) {
          first = first == NONE ? batch.offsets[0] : first;
          last = batch.last();
        }
        List<MessageId> ids = batch.ids();
        completions.add(() -> batch.result.complete(ids));
      }
      for (OffsetWaiter next = waiting.peek();
          next != null && next.offset <= this.read;
          next = waiting.peek()) {
        OffsetWaiter due = waiting.remove();
        completions.add(() -> due.reached.complete(null));
      }
      DbException end = closeReason;
      empty = inFlight.isEmpty() && end != null;
      if (empty) {
        // The monitor will report no further progress to this log.
        waiting.forEach(waiter -> completions.add(() -> waiter.reached.completeExceptionally(end)));
        waiting.clear();
      }
    }
    completions.forEach(Runnable::run);
    if (empty && drained.complete(null)) {
      deps.monitor.remove(this);
    }
  }

  /// Returns the error with which `batch` fails, or null if it can still succeed.
  @GuardedBy("lock")
  private @Nullable DbException failureOf(Batch batch) {
    if (batch.pendingSends > 0) {
      return null; // Its offsets are not known yet.
    }
    if (batchError != null) {
      return batchError;
    }
    if (batch.failure == null && fencedAt < read && batch.last() > fencedAt) {
      DbException fenced = WalErrors.fenced(pchannel, term);
      closeReason = closeReason == null ? fenced : closeReason;
      return fenced;
    }
    if (batch.failure != null) {
      DbException unknown =
          DbException.withMessageSuffix(
                  ErrorCode.CHANNEL_NOT_AVAILABLE,
                  "Kafka did not acknowledge an append to " + pchannel + ": " + batch.failure)
              .causedBy(batch.failure);
      batchError = unknown;
      closeReason = unknown;
      return unknown;
    }
    return null;
  }

  TopicPartition partition() {
    return partition;
  }

  /// Returns the offset after the writer's own marker.
  long startOffset() {
    return ownEpoch.offset() + 1;
  }

  /// Returns whether the writer needs the monitor to read on. It calls [FenceMonitor#resume] after
  /// that has become true.
  boolean isWaiting() {
    synchronized (lock) {
      long reached = read;
      return waiting.stream().anyMatch(waiter -> waiter.offset > reached)
          || inFlight.stream()
              .anyMatch(batch -> batch.pendingSends == 0 && batch.last() >= reached);
    }
  }

  /// Receives the marker of `epoch` at `offset`, before [#onRead] passes that offset.
  void onMarker(long epoch, long offset) {
    synchronized (lock) {
      if (epoch > ownEpoch.number()) {
        fencedAt = Math.min(fencedAt, offset);
      }
    }
  }

  /// Records that the monitor has read all records before `offset`.
  void onRead(long offset) {
    boolean advanced;
    synchronized (lock) {
      advanced = offset > read;
      read = skipOwnRecords(Math.max(read, offset));
      if (fencedAt < read && closeReason == null) {
        closeReason = WalErrors.fenced(pchannel, term);
      }
    }
    if (advanced) {
      scheduleCompletion();
    }
  }

  /// Closes the log if the monitor has not advanced for a whole request timeout. The producer's
  /// timeout does not cover that wait, and a node that is cut off from the brokers could otherwise
  /// neither serve the channel nor give it up.
  private void abandonIfStalled() {
    synchronized (lock) {
      long reached = read;
      Batch head = inFlight.peek();
      boolean awaitsMonitor =
          (head != null && head.pendingSends == 0 && head.last() >= reached)
              || waiting.stream().anyMatch(waiter -> waiter.offset > reached);
      if (!awaitsMonitor || stalledAt != reached) {
        stalledAt = awaitsMonitor ? reached : NONE;
        return;
      }
    }
    markClosed(
        DbException.withMessageSuffix(
            ErrorCode.CHANNEL_NOT_AVAILABLE, "timed out reading the tail of " + pchannel));
    abandon();
  }

  @Override
  public WalReader read(MessageId from) {
    // Only the writer truncates the log, so a retained position needs no request to the broker.
    MessageId retained = firstId();
    boolean isRetained = !from.isNone() && !retained.isNone() && !retained.isAfter(from);
    long begin = isRetained ? from.value() : offsetFinder().logStartOffset();
    if (!from.isNone() && from.value() < begin) {
      throw WalErrors.truncated(pchannel, from.value(), begin);
    }
    return new KafkaReader(
        deps.consumers, pchannel, epochs, Math.max(begin, from.value()), this::lastOffset);
  }

  private long lastOffset() {
    synchronized (lock) {
      return last;
    }
  }

  private OffsetFinder offsetFinder() {
    return new OffsetFinder(deps.consumers, pchannel, epochs);
  }

  /// Catches up with the end of the topic first, so that a fenced writer notices and deletes
  /// nothing.
  @Override
  public CompletableFuture<Void> truncate(MessageId before) {
    return CompletableFuture.supplyAsync(this::endOffset, blocking)
        .thenCompose(this::whenReadUpTo)
        .thenRunAsync(() -> truncateNow(before), blocking);
  }

  private long endOffset() {
    return callAdmin(admin ->
        admin
            .listOffsets(Map.of(partition, OffsetSpec.latest()))
            .partitionResult(partition)
            .get(deps.config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS)
            .offset());
  }

  /// Returns a future that completes when all records before `offset` have been read or sent.
  CompletableFuture<Void> whenReadUpTo(long offset) {
    OffsetWaiter reached = new OffsetWaiter(offset, new CompletableFuture<>());
    synchronized (lock) {
      if (closeReason != null) {
        return CompletableFuture.failedFuture(closeReason);
      }
      waiting.add(reached);
    }
    deps.monitor.resume();
    scheduleCompletion();
    return reached.reached;
  }

  private void truncateNow(MessageId before) {
    long to;
    synchronized (lock) {
      if (closeReason != null) {
        throw closeReason;
      }
      // Keep the last record: the next epoch starts its search for a gap there.
      to = Math.min(before.value(), last);
    }
    if (to <= 0) {
      return;
    }
    callAdmin(admin -> {
      admin
          .deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(to)))
          .all()
          .get(deps.config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
      return 0L;
    });
    long found =
        offsetFinder().findFirst(Math.max(to, offsetFinder().logStartOffset()), lastOffset() + 1);
    synchronized (lock) {
      first = Math.max(first, found);
    }
  }

  private interface AdminCall {
    long run(Admin admin) throws InterruptedException, ExecutionException, TimeoutException;
  }

  private long callAdmin(AdminCall request) {
    try {
      return request.run(deps.admin);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw WalErrors.closed(pchannel);
    } catch (ExecutionException | TimeoutException | KafkaException e) {
      throw WalErrors.ioFailed(
          pchannel, "Kafka admin request failed", e.getCause() == null ? e : e.getCause());
    }
  }

  /// Only waits for preceding appends. A topic that loses records is detected through the
  /// high-water mark that the next writer passes to `open`.
  @Override
  public CompletableFuture<MessageId> persistHighWater() {
    return append(List.of()).thenApply(_ -> lastId());
  }

  @Override
  public MessageId firstId() {
    synchronized (lock) {
      return first == NONE ? MessageId.NONE : new MessageId(first);
    }
  }

  @Override
  public MessageId lastId() {
    long known = lastOffset();
    return known == NONE ? MessageId.NONE : new MessageId(known);
  }

  private void markClosed(DbException reason) {
    synchronized (lock) {
      closeReason = closeReason == null ? reason : closeReason;
    }
  }

  @Override
  public void close() {
    markClosed(WalErrors.closed(pchannel));
    scheduleCompletion();
  }

  /// Returns a future that completes when the log is closed and no append is in flight.
  CompletableFuture<Void> drained() {
    return drained;
  }

  /// Fails all in-flight appends, although their outcome is unknown, and leaves the monitor.
  void abandon() {
    List<Batch> left;
    synchronized (lock) {
      closeReason = closeReason == null ? WalErrors.closed(pchannel) : closeReason;
      left = List.copyOf(inFlight);
      inFlight.clear();
    }
    left.forEach(batch -> batch.result.completeExceptionally(WalErrors.closed(pchannel)));
    completeBatches();
  }
}
