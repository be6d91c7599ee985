package io.elanus.adapter.kafka;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Consumes the tails of all open logs with `read_committed` isolation and reports progress and
/// epoch markers to their writers. A record that is read before the marker of a later epoch is
/// permanently valid and can be acknowledged.
///
/// Each writer starts its [WriterEpoch] with a *marker* record. A record is *valid* if it belongs
/// to the epoch in effect at its offset.
///
/// Thread-safe: the consumer is confined to the loop, and `lock` guards the writers.
final class FenceMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(FenceMonitor.class);

  /// Bounds the delay of a new log's first append: it is fetched only after the fetch in flight.
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(20);

  /// The interval of polls while no writer is waiting, and after an error.
  private static final Duration IDLE_INTERVAL = Duration.ofMillis(500);

  private record Marker(long epoch, long offset) {}

  private final KafkaConsumer<byte[], byte[]> consumer;
  private final Threads threads;
  private final Loop loop;
  private final Timers.Cancellable idleTimer;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<TopicPartition, List<KafkaLog>> writers = new HashMap<>();

  /// The markers seen in each partition, which are replayed to writers that register later.
  @GuardedBy("lock")
  private final Map<TopicPartition, List<Marker>> markers = new HashMap<>();

  private volatile boolean closed;

  /// Whether the loop is not polling, so that a waiting writer has to restart it.
  private final AtomicBoolean paused = new AtomicBoolean(true);

  FenceMonitor(KafkaClientFactory clients, Threads threads) {
    this.consumer = clients.consumer(POLL_TIMEOUT);
    this.threads = threads;
    this.loop = threads.blockingLoop("kafka/tail", 1024);
    this.idleTimer = threads.timers().every(IDLE_INTERVAL, Runnable::run, this::resume);
  }

  void add(KafkaLog writer) {
    List<Marker> seen;
    synchronized (lock) {
      writers.computeIfAbsent(writer.partition(), _ -> new ArrayList<>()).add(writer);
      seen = List.copyOf(markers.getOrDefault(writer.partition(), List.of()));
    }
    seen.forEach(marker -> writer.onMarker(marker.epoch, marker.offset));
    resume();
  }

  /// Starts polling, unless it is in progress.
  void resume() {
    if (paused.compareAndSet(true, false)) {
      loop.post(this::run, threads.timers());
    }
  }

  void remove(KafkaLog writer) {
    synchronized (lock) {
      List<KafkaLog> partitionWriters = writers.get(writer.partition());
      if (partitionWriters != null
          && partitionWriters.remove(writer)
          && partitionWriters.isEmpty()) {
        writers.remove(writer.partition());
      }
    }
  }

  private Map<TopicPartition, List<KafkaLog>> snapshotWriters() {
    synchronized (lock) {
      Map<TopicPartition, List<KafkaLog>> snapshot = new HashMap<>();
      writers.forEach(
          (partition, partitionWriters) -> snapshot.put(partition, List.copyOf(partitionWriters)));
      return snapshot;
    }
  }

  /// Polls until no writer is waiting or an error occurs.
  private void run() {
    while (!closed) {
      boolean failed = !pollOnce();
      // Set before the check, so that a writer that starts waiting after it can resume the loop.
      paused.set(true);
      if (failed || !isAwaited() || !paused.compareAndSet(true, false)) {
        return;
      }
    }
    ConsumerPool.discard(consumer);
  }

  private boolean isAwaited() {
    return snapshotWriters().values().stream().flatMap(List::stream).anyMatch(KafkaLog::isWaiting);
  }

  /// Polls and notifies the writers. Returns false after an error.
  private boolean pollOnce() {
    try {
      Map<TopicPartition, List<KafkaLog>> snapshot = snapshotWriters();
      assign(snapshot);
      if (!snapshot.isEmpty()) {
        snapshot.forEach((partition, each) -> skipOwnRecords(partition, each, position(partition)));
        deliver(consumer.poll(POLL_TIMEOUT));
      }
      return true;
    } catch (OffsetOutOfRangeException e) {
      onOutOfRange(e);
      return true;
    } catch (KafkaException e) {
      log.atWarn().setCause(e).log("failed to poll the log tails, retrying");
      return false;
    }
  }

  /// Seeks past the writers' own records at `position`, and returns whether there were any.
  private boolean skipOwnRecords(
      TopicPartition partition, List<KafkaLog> partitionWriters, long position) {
    for (KafkaLog writer : partitionWriters) {
      long next = writer.skipOwnRecords(position);
      if (next > position) {
        consumer.seek(partition, next);
        return true;
      }
    }
    return false;
  }

  /// Gives up the logs whose tail is gone, unless their writer has truncated only its own records.
  private void onOutOfRange(OffsetOutOfRangeException e) {
    Map<TopicPartition, List<KafkaLog>> snapshot = snapshotWriters();
    Set<TopicPartition> intact = new HashSet<>(consumer.assignment());
    e.offsetOutOfRangePartitions()
        .forEach((partition, position) -> {
          List<KafkaLog> partitionWriters = snapshot.getOrDefault(partition, List.of());
          if (!skipOwnRecords(partition, partitionWriters, position)) {
            log.atWarn().log("closing a log whose tail is gone: {}", e.getMessage());
            partitionWriters.forEach(KafkaLog::abandon);
            intact.remove(partition);
          }
        });
    consumer.assign(intact);
  }

  /// Assigns the consumer to the monitored partitions, keeping the positions of those that it
  /// already reads.
  private void assign(Map<TopicPartition, List<KafkaLog>> snapshot) {
    Set<TopicPartition> before = new HashSet<>(consumer.assignment());
    if (before.equals(snapshot.keySet())) {
      return;
    }
    consumer.assign(snapshot.keySet());
    synchronized (lock) {
      markers.keySet().retainAll(snapshot.keySet());
    }
    snapshot.forEach((partition, partitionWriters) -> {
      if (!before.contains(partition)) {
        consumer.seek(partition, partitionWriters.getFirst().startOffset());
      }
    });
  }

  private void deliver(ConsumerRecords<byte[], byte[]> records) {
    for (ConsumerRecord<byte[], byte[]> record : records) {
      long epoch = WriterEpoch.markerEpochOf(record.headers());
      if (epoch >= 0) {
        TopicPartition partition = new TopicPartition(record.topic(), record.partition());
        List<KafkaLog> partitionWriters;
        synchronized (lock) {
          markers
              .computeIfAbsent(partition, _ -> new ArrayList<>())
              .add(new Marker(epoch, record.offset()));
          partitionWriters = List.copyOf(writers.getOrDefault(partition, List.of()));
        }
        partitionWriters.forEach(writer -> writer.onMarker(epoch, record.offset()));
      }
    }
    Set<TopicPartition> read = consumer.assignment();
    snapshotWriters()
        .forEach((partition, partitionWriters) -> {
          if (read.contains(partition)) {
            report(partition, partitionWriters);
          }
        });
  }

  private void report(TopicPartition partition, List<KafkaLog> partitionWriters) {
    long position = position(partition);
    partitionWriters.forEach(writer -> writer.onRead(position));
  }

  /// Returns the offset of the next record to fetch, or -1 while it is being validated.
  private long position(TopicPartition partition) {
    try {
      return consumer.position(partition, Duration.ZERO);
    } catch (TimeoutException e) {
      // Its leader has changed and is unreachable, which must not hold up the other logs.
      log.atTrace().addKeyValue("partition", partition).log("position is being validated");
      return -1;
    }
  }

  /// Closes the consumer on the loop that owns it.
  @Override
  public void close() {
    closed = true;
    idleTimer.cancel();
    loop.closeAfter(this::run);
  }
}
