package io.elanus.adapter.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.engine.log.PersistentWalBackendContract;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.testkit.KafkaBroker;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.config.ConfigResource;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs the WAL contract and fencing scenarios against a real broker.
///
/// The inherited `log(term)` opens the test's log at that term.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class KafkaWalTest extends PersistentWalBackendContract {
  @TempDir static Path directory = Path.of("unset");

  private static final long WAIT_S = 60;
  private static final int RECORDS = 200;
  private static @Nullable KafkaBroker broker;
  private static @Nullable SystemThreads systemThreads;
  private static final Queue<Throwable> faults = new ConcurrentLinkedQueue<>();
  private static int tests;

  /// Isolates the topics of each test.
  private final String prefix = "test-" + tests++;

  @BeforeAll
  static void startBroker() throws IOException, InterruptedException {
    broker = KafkaBroker.start(directory);
    systemThreads = new SystemThreads("stores", (_, fault) -> faults.add(fault));
  }

  @AfterAll
  static void stopBroker() {
    Objects.requireNonNull(broker).close();
    Objects.requireNonNull(systemThreads).close();
  }

  @Override
  protected PChannel channel(int index) {
    return PChannel.of(prefix, index);
  }

  @Override
  protected WalBackend open() {
    return new KafkaWal(config(/* maxRecordMb= */ 104), Objects.requireNonNull(systemThreads));
  }

  private static KafkaConfig config(int maxRecordMb) {
    return ConfigBinder.bind(
        KafkaConfig.class,
        Settings.of(
            Map.of(
                "elanus.kafka.requestTimeout",
                "20s",
                "elanus.kafka.maxRecordMb",
                Integer.toString(maxRecordMb),
                "kafka.brokerList",
                Objects.requireNonNull(broker).address())));
  }

  @Override
  protected <T> T await(CompletableFuture<T> future) {
    try {
      return future.get(WAIT_S, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof DbException known) {
        throw known;
      }
      throw new AssertionError(e);
    } catch (InterruptedException | TimeoutException e) {
      throw new AssertionError(e);
    }
  }

  /// Pipelines 1,000 single-record appends and adds the successful ones to `acknowledged`.
  private static CompletableFuture<Void> flood(WalLog log, String name, List<String> acknowledged) {
    List<CompletableFuture<?>> completions = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      String text = name + i;
      completions.add(
          log.appendBytes(List.of(bytes(text)))
              .handle((ids, failure) -> {
                if (failure == null) {
                  synchronized (acknowledged) {
                    acknowledged.add(text);
                  }
                }
                return ids;
              }));
    }
    return CompletableFuture.allOf(completions.toArray(CompletableFuture[]::new));
  }

  @Test
  void takeoverKeepsAcknowledgedRecordsExactlyOnce() {
    WalLog old = log(1);
    List<String> byOld = new ArrayList<>();
    List<String> bySuccessor = new ArrayList<>();
    CompletableFuture<Void> flood = flood(old, "old", byOld);
    WalBackend other = open();
    WalLog successor = await(other.open(channel(0), 2, WalOpenOptions.DEFAULT));
    CompletableFuture<Void> late = flood(old, "late", byOld);
    CompletableFuture<Void> second = flood(successor, "young", bySuccessor);
    await(flood);
    await(late);
    await(second);

    List<String> read = readAll(successor, MessageId.NONE);

    assertThat(bySuccessor).hasSize(1000);
    List<String> acknowledged = new ArrayList<>(byOld);
    acknowledged.addAll(bySuccessor);
    assertThat(read).containsSubsequence(acknowledged).doesNotHaveDuplicates();
    assertThat(read.subList(read.size() - 1000, read.size())).isEqualTo(bySuccessor);
    assertThat(byOld).noneMatch(text -> text.startsWith("late"));
    other.close();
  }

  @Test
  void keepsAcknowledgedRecordsIfCommitsOvertakeSends() {
    await(append(log(1), "a"));
    KafkaConfig config = config(/* maxRecordMb= */ 104);
    try (WalBackend racing =
        new KafkaWal(
            config, Objects.requireNonNull(systemThreads), new OvertakingCommits(config))) {
      await(append(await(racing.open(channel(0), 2, WalOpenOptions.DEFAULT)), "b"));
    }

    assertThat(readAll(log(3), MessageId.NONE)).containsExactly("a", "b");
  }

  @Test
  void neverReadsLateRecordsOfFencedWriter() {
    WalLog old = log(1);
    await(append(old, "a"));
    WalBackend other = open();
    WalLog successor = await(other.open(channel(0), 2, WalOpenOptions.DEFAULT));
    await(append(successor, "b"));

    CompletableFuture<List<MessageId>> late = append(old, "late");
    assertFails(late, ErrorCode.CHANNEL_NOT_AVAILABLE);
    await(append(successor, "c"));
    WalLog third = await(other.open(channel(0), 3, WalOpenOptions.DEFAULT));

    assertThat(readAll(third, MessageId.NONE)).containsExactly("a", "b", "c");
    assertThat(third.lastId()).isGreaterThan(third.firstId());
    other.close();
  }

  /// Consecutive records are acknowledged unread, so the monitor's position may get truncated.
  @Test
  void staysOpenWhileTruncatingUnreadRecordsAndIsStillFenced() {
    WalLog old = log(1);
    for (int i = 0; i < 50; i++) {
      await(append(old, "a", "b"));
      await(old.truncate(await(append(old, "c")).getFirst()));
    }

    WalBackend other = open();
    WalLog successor = await(other.open(channel(0), 2, WalOpenOptions.DEFAULT));
    CompletableFuture<List<MessageId>> late = append(old, "late", "later");
    CompletableFuture<List<MessageId>> consecutive = append(old, "latest");

    assertFails(late, ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertFails(consecutive, ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(readAll(successor, MessageId.NONE)).containsExactly("c");
    other.close();
  }

  @Test
  void acknowledgedRecordsSurviveBrokerKill() throws Exception {
    WalLog log = log(1);
    List<String> acknowledged = new ArrayList<>();
    await(flood(log, "a", acknowledged));
    CompletableFuture<Void> flood = flood(log, "b", acknowledged);

    Objects.requireNonNull(broker).kill();
    Objects.requireNonNull(broker).start();
    await(flood);
    WalLog next = await(wal.open(channel(0), 2, new WalOpenOptions(log.lastId())));

    assertThat(acknowledged).hasSizeGreaterThanOrEqualTo(1000);
    assertThat(readAll(next, MessageId.NONE))
        .containsSubsequence(acknowledged)
        .doesNotHaveDuplicates();
  }

  @Test
  void rejectsOversizedRecordAndStaysOpen() {
    WalLog log = log(1);

    assertFails(log.appendBytes(List.of(new byte[105 << 20])), ErrorCode.PARAMETER_TOO_LARGE);
    await(log.appendBytes(List.of(new byte[20 << 20])));
    assertThat(readAll(log, MessageId.NONE)).hasSize(1);
    assertThat(WalErrors.tooManyAppends(log.pchannel()).isRetriable()).isTrue();
  }

  @Test
  void acceptsRecordOfMaximumSize() {
    KafkaConfig config = config(/* maxRecordMb= */ 1);
    WalBackend limited = new KafkaWal(config, Objects.requireNonNull(systemThreads));
    WalLog log = await(limited.open(channel(0), 1, WalOpenOptions.DEFAULT));

    await(log.appendBytes(List.of(new byte[config.maxRecordBytes()])));

    assertThat(readAll(log, MessageId.NONE)).hasSize(1);
    limited.close();
  }

  @Test
  void rejectsTopicsWhoseRecordsWouldExpire() throws Exception {
    await(append(log(1), "a"));
    String address = Objects.requireNonNull(broker).address();
    try (WalBackend wal = open();
        Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
      await(wal.checkRetention(prefix));
      Map<String, Map<String, String>> topics =
          Map.of(
              "_1_epochs", Map.of(),
              "_2", Map.of("retention.ms", "-1", "retention.bytes", "1000"),
              "_3", Map.of("cleanup.policy", "compact"),
              "_identity", Map.of("cleanup.policy", "compact,delete"),
              "_unrelated", Map.of());
      for (var topic : topics.entrySet()) {
        NewTopic created =
            new NewTopic(prefix + topic.getKey(), 1, (short) 1).configs(topic.getValue());
        admin.createTopics(List.of(created)).all().get(WAIT_S, TimeUnit.SECONDS);
      }
      // The broker learns of topics in their order, so it knows the others once this one is open.
      await(wal.open(channel(4), 1, WalOpenOptions.DEFAULT));

      assertThatThrownBy(() -> await(wal.checkRetention(prefix)))
          .hasMessageContainingAll(
              "_1_epochs=retention.ms",
              "_2=retention.bytes",
              "_3=cleanup.policy",
              "_identity=retention.ms")
          .hasMessageNotContainingAny("_0", "_4", "_unrelated");
    }
  }

  @Test
  void raisesTopicLimitToConfiguredSize() {
    WalBackend limited =
        new KafkaWal(config(/* maxRecordMb= */ 1), Objects.requireNonNull(systemThreads));
    await(append(await(limited.open(channel(0), 1, WalOpenOptions.DEFAULT)), "a"));
    limited.close();

    await(log(2).appendBytes(List.of(new byte[5 << 20])));
  }

  @Test
  void limitsRecordsToWhatTheBrokerAccepts() {
    WalBackend generous =
        new KafkaWal(config(/* maxRecordMb= */ 300), Objects.requireNonNull(systemThreads));

    WalLog log = await(generous.open(channel(0), 1, WalOpenOptions.DEFAULT));

    // The broker's socket.request.max.bytes is 200 MB.
    assertThat(log.maxRecordBytes()).isBetween(199 << 20, (200 << 20) - 1);
    generous.close();
  }

  @Test
  void limitsRecordsToWhatTheTopicAccepts() throws Exception {
    await(append(log(1), "a"));
    configureTopic("segment.bytes", 2 << 20);
    WalLog log = log(2);
    // The broker applies the new setting asynchronously.
    for (int term = 3; term < 20 && log.maxRecordBytes() > 2 << 20; term++) {
      log = log(term);
    }

    assertThat(log.maxRecordBytes()).isBetween(1 << 20, 2 << 20);
    assertFails(log.appendBytes(List.of(new byte[2 << 20])), ErrorCode.PARAMETER_TOO_LARGE);
    await(log.appendBytes(List.of(new byte[log.maxRecordBytes()])));
  }

  @Test
  void discardsRecordsAfterRejectedSend() throws Exception {
    String large = "x".repeat(200_000);
    WalLog log = log(1);
    await(append(log, "a"));
    configureTopic("max.message.bytes", 100_000);
    List<String> expected = new ArrayList<>(List.of("a"));
    CompletableFuture<List<MessageId>> following;
    while (true) { // The broker applies the new limit asynchronously.
      CompletableFuture<List<MessageId>> batch = append(log, "begin", large, "commit");
      following = append(log, "behind");
      expected.add("begin");
      if (batch.handle((_, failure) -> failure != null).get(WAIT_S, TimeUnit.SECONDS)) {
        break;
      }
      await(following);
      expected.addAll(List.of(large, "commit", "behind"));
    }

    assertFails(following, ErrorCode.CHANNEL_NOT_AVAILABLE);
    WalLog next = await(wal.open(channel(0), 2, new WalOpenOptions(log.lastId())));
    await(append(next, "b"));
    expected.add("b");
    assertThat(readAll(next, MessageId.NONE)).isEqualTo(expected);
    assertThat(readAll(log(3), MessageId.NONE)).isEqualTo(expected);
  }

  private void configureTopic(String key, int bytes) throws Exception {
    ConfigResource topic = new ConfigResource(ConfigResource.Type.TOPIC, channel(0).name());
    AlterConfigOp op =
        new AlterConfigOp(new ConfigEntry(key, Integer.toString(bytes)), AlterConfigOp.OpType.SET);
    String address = Objects.requireNonNull(broker).address();
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
      admin.incrementalAlterConfigs(Map.of(topic, List.of(op))).all().get(WAIT_S, TimeUnit.SECONDS);
    }
  }

  @Test
  void fullProducerBufferDoesNotDeadlockLogs() {
    WalBackend limited =
        new KafkaWal(config(/* maxRecordMb= */ 1), Objects.requireNonNull(systemThreads));
    List<CompletableFuture<?>> completions = new ArrayList<>();
    WalLog first = await(limited.open(channel(0), 1, WalOpenOptions.DEFAULT));
    WalLog second = await(limited.open(channel(1), 1, WalOpenOptions.DEFAULT));
    // The two logs send 400 MB through a shared producer buffer of about 66 MB.
    byte[] record = new byte[1_000_000];

    for (int i = 0; i < RECORDS; i++) {
      completions.add(first.appendBytes(List.of(record)));
      completions.add(second.appendBytes(List.of(record)));
    }

    await(CompletableFuture.allOf(completions.toArray(CompletableFuture[]::new)));
    limited.close();
  }

  @Test
  void opensManyLogsConcurrentlyAndReadsEachOnesRecords() {
    for (int term = 1; term <= 2; term++) {
      List<CompletableFuture<WalLog>> opening = new ArrayList<>();
      for (int i = 0; i < 8; i++) {
        opening.add(wal.open(channel(i), term, WalOpenOptions.DEFAULT));
      }
      for (CompletableFuture<WalLog> each : opening) {
        WalLog log = await(each);
        String name = log.pchannel().name();
        await(append(log, name));

        assertThat(readAll(log, MessageId.NONE)).hasSize(term).containsOnly(name);
      }
    }
  }

  @Test
  void isReachableWhileBrokerIsUp() {
    await(wal.checkReachable(Duration.ofSeconds(WAIT_S)));
  }

  @Test
  void closeDuringMonitorPollReportsNoFault() {
    await(append(log(1), "a"));

    wal.close();

    assertThat(faults).isEmpty();
  }

  @Test
  void closeFailsOffsetWaiters() {
    KafkaLog log = (KafkaLog) log(1);
    CompletableFuture<Void> waiting = log.whenReadUpTo(Long.MAX_VALUE);

    log.close();

    assertFails(waiting, ErrorCode.CHANNEL_NOT_AVAILABLE);
  }
}
