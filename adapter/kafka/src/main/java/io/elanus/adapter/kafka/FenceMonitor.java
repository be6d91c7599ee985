package io.elanus.adapter.kafka;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Consumes the tails of all open logs with `read_committed` isolation and reports progress and
/// epoch markers to their writers. A record that is read before the marker of a later epoch is
/// permanently valid and can be acknowledged.
///
/// Each writer starts its [WriterEpoch] with a *marker* record. A record is *valid* if it belongs
/// to the epoch in effect at its offset.
///
/// Thread-safe: the consumer is confined to the loop, and `lock` guards the listeners.
final class FenceMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(FenceMonitor.class);
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);
  private static final Duration IDLE_DELAY = Duration.ofMillis(100);

  private record Marker(long epoch, long offset) {}

  /// Observes the tail of one log.
  interface Listener {
    /// Returns the partition to monitor.
    TopicPartition partition();

    /// Returns the offset after the writer's own marker.
    long startOffset();

    /// Reports the marker of `epoch` at `offset`, before [#onRead] passes that offset.
    void onMarker(long epoch, long offset);

    /// Reports that all records before `offset` have been read.
    void onRead(long offset);
  }

  private final KafkaConsumer<byte[], byte[]> consumer;
  private final Threads threads;
  private final Loop loop;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<TopicPartition, List<Listener>> listeners = new HashMap<>();

  /// The markers seen in each partition, which are replayed to listeners that register later.
  @GuardedBy("lock")
  private final Map<TopicPartition, List<Marker>> markers = new HashMap<>();

  private volatile boolean closed;

  FenceMonitor(KafkaClientFactory clients, Threads threads) {
    this.consumer = clients.consumer(/* readCommitted= */ true, POLL_TIMEOUT);
    this.threads = threads;
    this.loop = threads.blockingLoop("kafka/tail", 1024);
    loop.execute(this::run);
  }

  void add(Listener listener) {
    List<Marker> seen;
    synchronized (lock) {
      listeners.computeIfAbsent(listener.partition(), _ -> new ArrayList<>()).add(listener);
      seen = List.copyOf(markers.getOrDefault(listener.partition(), List.of()));
    }
    seen.forEach(marker -> listener.onMarker(marker.epoch, marker.offset));
    consumer.wakeup();
  }

  void remove(Listener listener) {
    synchronized (lock) {
      List<Listener> partitionListeners = listeners.get(listener.partition());
      if (partitionListeners != null
          && partitionListeners.remove(listener)
          && partitionListeners.isEmpty()) {
        listeners.remove(listener.partition());
        markers.remove(listener.partition());
      }
    }
  }

  private Map<TopicPartition, List<Listener>> snapshotListeners() {
    synchronized (lock) {
      Map<TopicPartition, List<Listener>> snapshot = new HashMap<>();
      listeners.forEach((partition, partitionListeners) ->
          snapshot.put(partition, List.copyOf(partitionListeners)));
      return snapshot;
    }
  }

  /// Polls until closed. Reschedules itself after an error or while no log is open.
  private void run() {
    while (!closed) {
      if (!pollOnce()) {
        threads.timers().after(IDLE_DELAY, loop, this::run);
        return;
      }
    }
    consumer.close();
  }

  /// Polls and notifies the listeners. Returns false if the caller should pause before polling
  /// again.
  private boolean pollOnce() {
    try {
      Map<TopicPartition, List<Listener>> snapshot = snapshotListeners();
      assign(snapshot);
      if (!snapshot.isEmpty()) {
        deliver(consumer.poll(POLL_TIMEOUT));
      }
      return !snapshot.isEmpty();
    } catch (WakeupException e) {
      log.atTrace().log("poll interrupted by a new log or by close");
      return true;
    } catch (KafkaException e) {
      log.atWarn().setCause(e).log("failed to poll the log tails, retrying");
      return false;
    }
  }

  /// Assigns the consumer to the monitored partitions, keeping the positions of those that it
  /// already reads.
  private void assign(Map<TopicPartition, List<Listener>> snapshot) {
    Set<TopicPartition> before = new HashSet<>(consumer.assignment());
    if (before.equals(snapshot.keySet())) {
      return;
    }
    Map<TopicPartition, Long> positions = new HashMap<>();
    for (TopicPartition retained : before) {
      positions.put(retained, consumer.position(retained));
    }
    consumer.assign(snapshot.keySet());
    snapshot.forEach((partition, partitionListeners) -> {
      Long retained = positions.get(partition);
      consumer.seek(
          partition, retained != null ? retained : partitionListeners.getFirst().startOffset());
    });
  }

  private void deliver(ConsumerRecords<byte[], byte[]> records) {
    for (ConsumerRecord<byte[], byte[]> record : records) {
      long epoch = WriterEpoch.markerEpochOf(record.headers());
      if (epoch >= 0) {
        TopicPartition partition = new TopicPartition(record.topic(), record.partition());
        List<Listener> partitionListeners;
        synchronized (lock) {
          markers
              .computeIfAbsent(partition, _ -> new ArrayList<>())
              .add(new Marker(epoch, record.offset()));
          partitionListeners = List.copyOf(listeners.getOrDefault(partition, List.of()));
        }
        partitionListeners.forEach(listener -> listener.onMarker(epoch, record.offset()));
      }
    }
    Set<TopicPartition> read = consumer.assignment();
    snapshotListeners()
        .forEach((partition, partitionListeners) -> {
          if (read.contains(partition)) {
            long position = consumer.position(partition);
            partitionListeners.forEach(listener -> listener.onRead(position));
          }
        });
  }

  /// Closes the consumer on the loop that owns it.
  @Override
  public void close() {
    closed = true;
    consumer.wakeup();
    try {
      loop.execute(this::run);
    } catch (RejectedExecutionException e) {
      log.atDebug().log("already closed");
    }
    loop.close();
  }
}
