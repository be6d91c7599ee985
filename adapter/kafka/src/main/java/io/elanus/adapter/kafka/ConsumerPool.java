package io.elanus.adapter.kafka;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;

/// Lends `read_committed` consumers for reading records that are known to exist. Creating a
/// consumer, connecting it and loading its metadata costs far more than a typical read.
///
/// Thread-safe.
final class ConsumerPool implements AutoCloseable {
  private static final int MAX_IDLE = 16;

  /// Short, because the next request must wait for the prefetch past the end of the log.
  private static final Duration FETCH_WAIT = Duration.ofMillis(2);

  private final KafkaClientFactory clients;
  private final Duration timeout;

  /// The idle consumers, least recently used first.
  @GuardedBy("this")
  private final List<Idle> idle = new ArrayList<>();

  @GuardedBy("this")
  private boolean closed;

  private record Idle(KafkaConsumer<byte[], byte[]> consumer, TopicPartition lastPartition) {}

  /// Creates an empty pool whose reads fail after `timeout` without progress.
  ConsumerPool(KafkaClientFactory clients, Duration timeout) {
    this.clients = clients;
    this.timeout = timeout;
  }

  /// Returns a consumer that is assigned to `partition` but has no position. Prefers one that has
  /// the partition's metadata. The caller passes it to [#release].
  KafkaConsumer<byte[], byte[]> borrow(TopicPartition partition) {
    KafkaConsumer<byte[], byte[]> consumer = takeIdle(partition);
    if (consumer == null) {
      consumer = clients.consumer(FETCH_WAIT);
    }
    consumer.assign(List.of(partition));
    return consumer;
  }

  private synchronized @Nullable KafkaConsumer<byte[], byte[]> takeIdle(TopicPartition partition) {
    for (int i = 0; i < idle.size(); i++) {
      if (idle.get(i).lastPartition.equals(partition)) {
        return idle.remove(i).consumer;
      }
    }
    return idle.isEmpty() ? null : idle.removeFirst().consumer;
  }

  /// Takes back a consumer, and closes it unless it is `reusable` and the pool has room.
  void release(KafkaConsumer<byte[], byte[]> consumer, TopicPartition partition, boolean reusable) {
    if (reusable) {
      consumer.unsubscribe(); // Frees the prefetched records.
      synchronized (this) {
        if (!closed && idle.size() < MAX_IDLE) {
          idle.add(new Idle(consumer, partition));
          return;
        }
      }
    }
    discard(consumer);
  }

  /// Closes a consumer without waiting for the brokers, which may be down.
  static void discard(KafkaConsumer<byte[], byte[]> consumer) {
    consumer.close(CloseOptions.timeout(Duration.ZERO));
  }

  /// Runs `read` with a borrowed consumer.
  <T> T with(TopicPartition partition, Function<KafkaConsumer<byte[], byte[]>, T> read) {
    KafkaConsumer<byte[], byte[]> consumer = borrow(partition);
    boolean succeeded = false;
    try {
      T result = read.apply(consumer);
      succeeded = true;
      return result;
    } finally {
      release(consumer, partition, succeeded);
    }
  }

  /// Polls `partition`, which must be the consumer's only assignment. The result is empty if only
  /// control records were read. Throws if the position does not advance within the timeout.
  ConsumerRecords<byte[], byte[]> pollOrTimeOut(
      KafkaConsumer<byte[], byte[]> consumer, TopicPartition partition) {
    long from = consumer.position(partition);
    ConsumerRecords<byte[], byte[]> records = consumer.poll(timeout);
    if (consumer.position(partition) == from) {
      throw new TimeoutException("timed out fetching " + partition + " at " + from);
    }
    return records;
  }

  /// Closes the idle consumers, and the others when they are released.
  @Override
  public void close() {
    List<Idle> left;
    synchronized (this) {
      closed = true;
      left = List.copyOf(idle);
      idle.clear();
    }
    left.forEach(each -> discard(each.consumer));
  }
}
