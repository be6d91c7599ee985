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

/// Reads the ends of all open logs back, committed records only, and tells each how far it got and
/// which marks it met: what is read back before the mark of a later epoch counts for ever.
///
/// Thread-safe: the consumer belongs to the loop, the set of logs is guarded by `lock`.
final class FenceMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(FenceMonitor.class);
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);
  private static final Duration IDLE_DELAY = Duration.ofMillis(100);

  private record Marker(long epoch, long offset) {}

  /// A log's view of its own end.
  interface Listener {
    TopicPartition partition();

    /// Where to begin: behind the log's own mark.
    long startOffset();

    /// The mark of `epoch` lies at `offset`. Called before [#onRead] passes it.
    void onMarker(long epoch, long offset);

    /// Everything before `offset` was read.
    void onRead(long offset);
  }

  private final KafkaConsumer<byte[], byte[]> consumer;
  private final Threads threads;
  private final Loop loop;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<TopicPartition, List<Listener>> listeners = new HashMap<>();

  /// Marks met since a partition is read: a log that joins later has to know of those.
  @GuardedBy("lock")
  private final Map<TopicPartition, List<Marker>> markers = new HashMap<>();

  private volatile boolean closed;

  FenceMonitor(KafkaClientFactory clients, Threads threads) {
    this.consumer = clients.consumer(true, POLL_TIMEOUT);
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

  /// Reads until there is nothing to read, or the end.
  private void run() {
    while (!closed) {
      if (!pollOnce()) {
        threads.timers().after(IDLE_DELAY, loop, this::run);
        return;
      }
    }
    consumer.close();
  }

  private boolean pollOnce() {
    try {
      Map<TopicPartition, List<Listener>> snapshot = snapshotListeners();
      assign(snapshot);
      if (!snapshot.isEmpty()) {
        deliver(consumer.poll(POLL_TIMEOUT));
      }
      return !snapshot.isEmpty();
    } catch (WakeupException e) {
      log.atTrace().log("woken for another log, or to end");
      return true;
    } catch (KafkaException e) {
      log.atWarn().setCause(e).log("the ends of the logs can't be read, retrying");
      return false;
    }
  }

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

  /// Ends the consumer on its own thread.
  @Override
  public void close() {
    closed = true;
    consumer.wakeup();
    try {
      loop.execute(this::run);
    } catch (RejectedExecutionException e) {
      log.atDebug().log("closed before");
    }
    loop.close();
  }
}
