package io.elanus.adapter.kafka;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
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
import org.jspecify.annotations.Nullable;

/// A writer's hold on a log: appends are plain idempotent sends that carry the epoch's number, and
/// are acknowledged once the [FenceMonitor] has read past them without meeting the mark of a later
/// epoch. From such a mark on nothing of this writer counts, whenever it arrives.
///
/// A send whose outcome is not known ends the log: what became of it is decided by the next epoch.
/// Sends behind it may have arrived, so records are numbered: the next epoch cuts this one at the
/// first gap, and nothing behind one is acknowledged.
///
/// Thread-safe: guarded by `lock`; answers are given on one loop, in order.
final class KafkaLog implements WalLog, FenceMonitor.Follower {
  /// Appends that may be unanswered, and their bytes.
  private static final int MAX_IN_FLIGHT = 1 << 16;

  private static final long MAX_BYTES_IN_FLIGHT = 256L << 20;

  private static final long NONE = -1;

  /// What a log works with.
  record Parts(
      KafkaClientFactory clients,
      KafkaProducer<byte[], byte[]> producer,
      Admin admin,
      FenceMonitor tail,
      Loop answers,
      Threads threads,
      KafkaConfig config) {}

  private final Parts parts;
  private final Executor blocking;
  private final Loop sends;
  private final PChannel pchannel;
  private final long term;
  private final List<WriterEpoch> epochs;
  private final WriterEpoch own;
  private final TopicPartition partition;
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final ArrayDeque<Batch> inFlight = new ArrayDeque<>();

  @GuardedBy("lock")
  private final PriorityQueue<Reached> waiting = new PriorityQueue<>();

  @GuardedBy("lock")
  private long bytesInFlight;

  @GuardedBy("lock")
  private long read;

  @GuardedBy("lock")
  private long fencedAt = Long.MAX_VALUE;

  @GuardedBy("lock")
  private long first;

  @GuardedBy("lock")
  private long last;

  /// Of a send: nothing is sent behind it.
  @GuardedBy("lock")
  private @Nullable Exception failure;

  /// Why a batch failed: those behind it fail too.
  @GuardedBy("lock")
  private @Nullable DbException broken;

  @GuardedBy("lock")
  private @Nullable DbException ended;

  /// Records sent; of the loop `sends`.
  private long place;

  /// @param epochs all of the log, this one's the last
  /// @param first offset of the first record, -1 for none
  /// @param last offset of the last record, -1 for none
  KafkaLog(Parts parts, PChannel pchannel, List<WriterEpoch> epochs, long first, long last) {
    this.parts = parts;
    this.blocking = parts.threads.blocking("kafka/log/" + pchannel);
    this.sends = parts.threads.blockingLoop("kafka/send/" + pchannel, MAX_IN_FLIGHT);
    this.pchannel = pchannel;
    this.epochs = List.copyOf(epochs);
    this.own = epochs.getLast();
    this.term = own.term();
    this.partition = KafkaLogOpener.partition(pchannel);
    this.first = first;
    this.last = last;
    this.read = own.offset() + 1;
  }

  private record Reached(long offset, CompletableFuture<Void> reached)
      implements Comparable<Reached> {
    @Override
    public int compareTo(Reached other) {
      return Long.compare(offset, other.offset);
    }
  }

  private static final class Batch {
    final long[] offsets;
    final long bytes;
    final CompletableFuture<List<MessageId>> answer = new CompletableFuture<>();
    int unsent;
    @Nullable Exception failure;

    Batch(int records, long bytes) {
      this.offsets = new long[records];
      this.bytes = bytes;
      this.unsent = records;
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
  public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
    long bytes = 0;
    for (ByteBuffer record : records) {
      if (record.remaining() > parts.config.maxRecordBytes()) {
        return CompletableFuture.failedFuture(
            WalErrors.tooLarge(pchannel, record.remaining(), parts.config.maxRecordBytes()));
      }
      bytes += record.remaining();
    }
    Batch batch = new Batch(records.size(), bytes);
    List<ByteBuffer> kept = List.copyOf(records);
    synchronized (lock) {
      if (ended != null) {
        return CompletableFuture.failedFuture(ended);
      }
      if (bytesInFlight > 0 && bytesInFlight + bytes > MAX_BYTES_IN_FLIGHT) {
        return CompletableFuture.failedFuture(WalErrors.tooMany(pchannel));
      }
      try {
        // Under the lock, so that batches lie in the order of the calls.
        sends.execute(() -> send(batch, kept));
      } catch (RejectedExecutionException e) {
        return CompletableFuture.failedFuture(WalErrors.tooMany(pchannel).causedBy(e));
      }
      inFlight.add(batch);
      bytesInFlight += bytes;
    }
    return batch.answer;
  }

  /// Waits while the client's buffer, which all logs share, is full: never to be called under the
  /// lock, for room comes only after callbacks that take it.
  private void send(Batch batch, List<ByteBuffer> records) {
    for (int i = 0; i < records.size(); i++) {
      int number = i;
      Exception before = failure();
      if (before != null) {
        sent(batch, number, NONE, before);
        continue;
      }
      ByteBuffer record = records.get(i);
      byte[] value = new byte[record.remaining()];
      record.duplicate().get(value);
      ProducerRecord<byte[], byte[]> sent = new ProducerRecord<>(partition.topic(), 0, null, value);
      own.signInto(sent.headers(), place++, lastOffset());
      try {
        parts.producer.send(
            sent,
            (metadata, failure) ->
                sent(batch, number, failure == null ? metadata.offset() : NONE, failure));
      } catch (KafkaException | IllegalStateException e) {
        sent(batch, number, NONE, e);
      }
    }
    if (records.isEmpty()) {
      settleSoon();
    }
  }

  private @Nullable Exception failure() {
    synchronized (lock) {
      return failure;
    }
  }

  private void sent(Batch batch, int number, long offset, @Nullable Exception why) {
    synchronized (lock) {
      batch.unsent--;
      batch.offsets[number] = offset;
      if (why != null) {
        batch.failure = why;
        failure = why;
      }
      if (batch.unsent > 0) {
        return;
      }
    }
    settleSoon();
  }

  private void settleSoon() {
    try {
      parts.answers.execute(this::settle);
    } catch (RejectedExecutionException e) {
      end(WalErrors.closed(pchannel));
      settle();
    }
  }

  /// Answers what is decided, in order.
  private void settle() {
    List<Runnable> answers = new ArrayList<>();
    boolean empty;
    synchronized (lock) {
      for (Batch head = inFlight.peek(); head != null; head = inFlight.peek()) {
        DbException rejected = refusal(head);
        boolean read = head.unsent == 0 && head.failure == null && head.last() < this.read;
        if (rejected == null && !read) {
          break;
        }
        inFlight.remove();
        bytesInFlight -= head.bytes;
        Batch batch = head;
        if (rejected != null) {
          answers.add(() -> batch.answer.completeExceptionally(rejected));
          continue;
        }
        if (batch.offsets.length > 0) {
          first = first == NONE ? batch.offsets[0] : first;
          last = batch.last();
        }
        List<MessageId> ids = batch.ids();
        answers.add(() -> batch.answer.complete(ids));
      }
      for (Reached next = waiting.peek();
          next != null && next.offset <= this.read;
          next = waiting.peek()) {
        Reached due = waiting.remove();
        answers.add(() -> due.reached.complete(null));
      }
      DbException end = ended;
      empty = inFlight.isEmpty() && end != null;
      if (empty) {
        // The tail tells this log no more.
        waiting.forEach(late -> answers.add(() -> late.reached.completeExceptionally(end)));
        waiting.clear();
      }
    }
    answers.forEach(Runnable::run);
    if (empty && drained.complete(null)) {
      parts.tail.remove(this);
    }
  }

  /// Why a batch fails; null while it may still succeed.
  @GuardedBy("lock")
  private @Nullable DbException refusal(Batch batch) {
    if (batch.unsent > 0) {
      return null; // Where it lies, if anywhere, is not known yet.
    }
    if (broken != null) {
      return broken;
    }
    if (batch.failure == null && fencedAt < read && batch.last() > fencedAt) {
      DbException fenced = WalErrors.fenced(pchannel, term);
      ended = ended == null ? fenced : ended;
      return fenced;
    }
    if (batch.failure != null) {
      DbException unknown =
          DbException.described(
                  ErrorCode.CHANNEL_NOT_AVAILABLE,
                  "Kafka gave no answer to an append to " + pchannel + ": " + batch.failure)
              .causedBy(batch.failure);
      broken = unknown;
      ended = unknown;
      return unknown;
    }
    return null;
  }

  @Override
  public TopicPartition partition() {
    return partition;
  }

  @Override
  public long start() {
    return own.offset() + 1;
  }

  @Override
  public void onMark(long epoch, long offset) {
    synchronized (lock) {
      if (epoch > own.number()) {
        fencedAt = Math.min(fencedAt, offset);
      }
    }
  }

  @Override
  public void onRead(long offset) {
    boolean news;
    synchronized (lock) {
      news = offset > read;
      read = Math.max(read, offset);
      if (fencedAt < read && ended == null) {
        ended = WalErrors.fenced(pchannel, term);
      }
    }
    if (news) {
      settleSoon();
    }
  }

  @Override
  public WalReader read(MessageId from) {
    long begin = ends().begin();
    if (!from.isNone() && from.value() < begin) {
      throw WalErrors.truncated(pchannel, from.value(), begin);
    }
    return new KafkaReader(
        parts.clients, pchannel, epochs, Math.max(begin, from.value()), this::lastOffset);
  }

  private long lastOffset() {
    synchronized (lock) {
      return last;
    }
  }

  private OffsetFinder ends() {
    return new OffsetFinder(parts.clients, pchannel, epochs);
  }

  @Override
  public CompletableFuture<Void> truncate(MessageId before) {
    return CompletableFuture.supplyAsync(this::endOffset, blocking)
        .thenCompose(this::untilRead)
        .thenRunAsync(() -> truncateNow(before), blocking);
  }

  private long endOffset() {
    return bounded(admin ->
        admin
            .listOffsets(Map.of(partition, OffsetSpec.latest()))
            .partitionResult(partition)
            .get(parts.config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS)
            .offset());
  }

  /// Completes once the tail has read everything before `offset`.
  CompletableFuture<Void> untilRead(long offset) {
    Reached reached = new Reached(offset, new CompletableFuture<>());
    synchronized (lock) {
      if (ended != null) {
        return CompletableFuture.failedFuture(ended);
      }
      waiting.add(reached);
    }
    settleSoon();
    return reached.reached;
  }

  private void truncateNow(MessageId before) {
    long to;
    synchronized (lock) {
      if (ended != null) {
        throw ended;
      }
      // The last record stays: behind it the next epoch looks for a gap.
      to = Math.min(before.value(), last);
    }
    if (to <= 0) {
      return;
    }
    bounded(admin -> {
      admin
          .deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(to)))
          .all()
          .get(parts.config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
      return 0L;
    });
    long found = ends().first(Math.max(to, ends().begin()), lastOffset() + 1);
    synchronized (lock) {
      first = Math.max(first, found);
    }
  }

  private interface Request {
    long run(Admin admin) throws InterruptedException, ExecutionException, TimeoutException;
  }

  private long bounded(Request request) {
    try {
      return request.run(parts.admin);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw WalErrors.closed(pchannel);
    } catch (ExecutionException | TimeoutException | KafkaException e) {
      throw WalErrors.io(pchannel, "Kafka did not do it", e.getCause() == null ? e : e.getCause());
    }
  }

  /// Kafka keeps what it has acknowledged; a topic that lost its end is told by the position that
  /// the next opener brings.
  @Override
  public CompletableFuture<MessageId> persistHighWater() {
    CompletableFuture<MessageId> answer = new CompletableFuture<>();
    CompletableFuture<List<MessageId>> before = append(List.of());
    before.whenComplete((_, failure) -> {
      if (failure != null) {
        answer.completeExceptionally(failure);
      } else {
        answer.complete(lastId());
      }
    });
    return answer;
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

  private void end(DbException why) {
    synchronized (lock) {
      ended = ended == null ? why : ended;
    }
  }

  @Override
  public void close() {
    end(WalErrors.closed(pchannel));
    settleSoon();
  }

  /// Completes when the log has ended and everything is answered.
  CompletableFuture<Void> drained() {
    return drained;
  }

  /// Answers what is left, undecided as it is.
  void abandon() {
    List<Batch> left;
    synchronized (lock) {
      ended = ended == null ? WalErrors.closed(pchannel) : ended;
      left = List.copyOf(inFlight);
      inFlight.clear();
    }
    left.forEach(batch -> batch.answer.completeExceptionally(WalErrors.closed(pchannel)));
    settle();
  }
}
