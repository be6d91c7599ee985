package io.elanus.adapter.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.SystemThreads;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that reads and appends fail when no broker is reachable.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
class UnreachableKafkaTest {
  private static final PChannel CHANNEL = PChannel.of("gone", 0);
  private static final List<WriterEpoch> EPOCHS = List.of(new WriterEpoch(1, 1, 0));

  /// Points at port 1, which is closed.
  private static final KafkaConfig CONFIG =
      ConfigBinder.bind(
          KafkaConfig.class,
          Settings.of(
              Map.of("kafka.brokerList", "127.0.0.1:1", "elanus.kafka.requestTimeout", "1s")));

  private final ConsumerPool consumers =
      new ConsumerPool(new KafkaClientFactory(CONFIG), CONFIG.requestTimeout());

  private static void assertFailsRetriably(ThrowingCallable read) {
    assertThatExceptionOfType(DbException.class)
        .isThrownBy(read)
        .satisfies(failure -> {
          assertThat(failure.code()).isEqualTo(ErrorCode.IO_FAILED);
          assertThat(failure.isRetriable()).isTrue();
        });
  }

  @Test
  void offsetLookupsFailRetriably() {
    OffsetFinder offsets = new OffsetFinder(consumers, CHANNEL, EPOCHS);

    assertFailsRetriably(offsets::logStartOffset);
    assertFailsRetriably(() -> offsets.findFirst(0, 5));
    assertFailsRetriably(() -> offsets.findBounds(0, 5));
  }

  @Test
  void readsFailRetriably() {
    try (KafkaReader reader = new KafkaReader(consumers, CHANNEL, EPOCHS, 0, () -> 5)) {
      assertFailsRetriably(() -> reader.readBatch(1));
    }
  }

  /// Acknowledges every send, like a broker just before it becomes unreachable.
  private static final class AcknowledgingProducer extends KafkaProducer<byte[], byte[]> {
    private final Iterator<Long> offsets;

    AcknowledgingProducer(List<Long> offsets) {
      super(
          Map.of("bootstrap.servers", CONFIG.brokers()),
          new ByteArraySerializer(),
          new ByteArraySerializer());
      this.offsets = offsets.iterator();
    }

    @Override
    public CompletableFuture<RecordMetadata> send(
        ProducerRecord<byte[], byte[]> record, Callback callback) {
      var metadata =
          new RecordMetadata(KafkaTopics.logPartition(CHANNEL), offsets.next(), 0, 0, 0, 0);
      callback.onCompletion(metadata, null);
      return CompletableFuture.completedFuture(metadata);
    }
  }

  /// Consecutive offsets need no read. A gap may hide a marker, and a repeat means lost records.
  @ParameterizedTest
  @ValueSource(longs = {4, 2})
  void closesALogWhoseAppendCannotBeConfirmed(long thirdOffset) {
    KafkaClientFactory clients = new KafkaClientFactory(CONFIG);
    Admin admin = clients.admin();
    admin.close(Duration.ZERO); // The lookup of the record limit then fails at once.
    try (SystemThreads threads = new SystemThreads("test", (_, _) -> {});
        FenceMonitor monitor = new FenceMonitor(clients, threads);
        AcknowledgingProducer producer = new AcknowledgingProducer(List.of(1L, 2L, thirdOffset))) {
      Loop completions = threads.loop("completions", 1024);
      SizeLimits limits = new SizeLimits(CONFIG);
      KafkaLog.Deps deps =
          new KafkaLog.Deps(
              consumers, producer, admin, monitor, completions, threads, CONFIG, limits);
      KafkaLog log = new KafkaLog(deps, CHANNEL, EPOCHS, /* first= */ -1, /* last= */ -1);
      monitor.add(log);

      assertThat(log.append(List.of(ByteBuffer.allocate(1), ByteBuffer.allocate(1))))
          .succeedsWithin(Duration.ofSeconds(15));
      assertThat(log.append(List.of(ByteBuffer.allocate(1))))
          .failsWithin(Duration.ofSeconds(15))
          .withThrowableOfType(ExecutionException.class)
          .havingCause()
          .isInstanceOfSatisfying(
              DbException.class,
              failure -> assertThat(failure.code()).isEqualTo(ErrorCode.CHANNEL_NOT_AVAILABLE));
      assertThat(log.drained()).succeedsWithin(Duration.ofSeconds(10));
    }
  }

  @Test
  void reachabilityCheckFailsRetriably() {
    try (SystemThreads threads = new SystemThreads("test", (_, _) -> {});
        KafkaWal wal = new KafkaWal(CONFIG, threads)) {
      CompletableFuture<Void> reached = wal.checkReachable(Duration.ofSeconds(1));

      assertFailsRetriably(() -> {
        try {
          reached.join();
        } catch (CompletionException e) {
          throw e.getCause();
        }
      });
    }
  }
}
