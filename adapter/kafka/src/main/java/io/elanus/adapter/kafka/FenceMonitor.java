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
  private static final Duration POLL = Duration.ofMillis(500);
  private static final Duration PAUSE = Duration.ofMillis(100);

  private record Mark(long epoch, long offset) {}

  /// A log's view of its own end.
  interface Follower {
    TopicPartition partition();

    /// Where to begin: behind the log's own mark.
    long start();

    /// The mark of `epoch` lies at `offset`. Called before [#onRead] passes it.
    void onMark(long epoch, long offset);

    /// Everything before `offset` was read.
    void onRead(long offset);
  }

  private final KafkaConsumer<byte[], byte[]> consumer;
  private final Threads threads;
  private final Loop loop;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<TopicPartition, List<Follower>> followers = new HashMap<>();

  /// Marks met since a partition is read: a log that joins later has to know of those.
  @GuardedBy("lock")
  private final Map<TopicPartition, List<Mark>> marks = new HashMap<>();

  private volatile boolean closed;

  FenceMonitor(KafkaClientFactory clients, Threads threads) {
    this.consumer = clients.consumer(true, POLL);
    this.threads = threads;
    this.loop = threads.blockingLoop("kafka/tail", 1024);
    loop.execute(this::run);
  }

  void add(Follower follower) {
    List<Mark> met;
    synchronized (lock) {
      followers.computeIfAbsent(follower.partition(), _ -> new ArrayList<>()).add(follower);
      met = List.copyOf(marks.getOrDefault(follower.partition(), List.of()));
    }
    met.forEach(mark -> follower.onMark(mark.epoch, mark.offset));
    consumer.wakeup();
  }

  void remove(Follower follower) {
    synchronized (lock) {
      List<Follower> those = followers.get(follower.partition());
      if (those != null && those.remove(follower) && those.isEmpty()) {
        followers.remove(follower.partition());
        marks.remove(follower.partition());
      }
    }
  }

  private Map<TopicPartition, List<Follower>> followersNow() {
    synchronized (lock) {
      Map<TopicPartition, List<Follower>> now = new HashMap<>();
      followers.forEach((partition, those) -> now.put(partition, List.copyOf(those)));
      return now;
    }
  }

  /// Reads until there is nothing to read, or the end.
  private void run() {
    while (!closed) {
      if (!readSome()) {
        threads.timers().after(PAUSE, loop, this::run);
        return;
      }
    }
    consumer.close();
  }

  private boolean readSome() {
    try {
      Map<TopicPartition, List<Follower>> now = followersNow();
      assign(now);
      if (!now.isEmpty()) {
        deliver(consumer.poll(POLL));
      }
      return !now.isEmpty();
    } catch (WakeupException e) {
      log.atTrace().log("woken for another log, or to end");
      return true;
    } catch (KafkaException e) {
      log.atWarn().setCause(e).log("the ends of the logs can't be read, retrying");
      return false;
    }
  }

  private void assign(Map<TopicPartition, List<Follower>> now) {
    Set<TopicPartition> before = new HashSet<>(consumer.assignment());
    if (before.equals(now.keySet())) {
      return;
    }
    Map<TopicPartition, Long> positions = new HashMap<>();
    for (TopicPartition kept : before) {
      positions.put(kept, consumer.position(kept));
    }
    consumer.assign(now.keySet());
    now.forEach((partition, those) -> {
      Long kept = positions.get(partition);
      consumer.seek(partition, kept != null ? kept : those.getFirst().start());
    });
  }

  private void deliver(ConsumerRecords<byte[], byte[]> records) {
    for (ConsumerRecord<byte[], byte[]> record : records) {
      long epoch = WriterEpoch.markedBy(record.headers());
      if (epoch >= 0) {
        TopicPartition partition = new TopicPartition(record.topic(), record.partition());
        List<Follower> those;
        synchronized (lock) {
          marks
              .computeIfAbsent(partition, _ -> new ArrayList<>())
              .add(new Mark(epoch, record.offset()));
          those = List.copyOf(followers.getOrDefault(partition, List.of()));
        }
        those.forEach(follower -> follower.onMark(epoch, record.offset()));
      }
    }
    Set<TopicPartition> read = consumer.assignment();
    followersNow()
        .forEach((partition, those) -> {
          if (read.contains(partition)) {
            long position = consumer.position(partition);
            those.forEach(follower -> follower.onRead(position));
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
