package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.WalTail;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests concurrent writers and channel opening with real threads and files.
///
/// All writes go to collection 1; inserts read `insert(collection, firstKey, count)`.
@Timeout(300)
final class StreamingConcurrencyTest {
  @TempDir Path directory;

  /// A reader that signals when it reaches a target tick.
  private static final class TickAwaiter implements WalTail.Listener {
    final RecordingReader reader = new RecordingReader();
    final CountDownLatch reached = new CountDownLatch(1);
    private final HybridTs target;

    TickAwaiter(HybridTs target) {
      this.target = target;
    }

    @Override
    public void onBatch(WalTail.TailBatch batch) {
      reader.onBatch(batch);
      if (batch.tick().isAtLeast(target)) {
        reached.countDown();
      }
    }

    @Override
    public void onClosed(Throwable reason) {
      reader.onClosed(reason);
    }
  }

  private static List<Long> keysOf(OnDiskStreamingNode node) throws Exception {
    TickAwaiter all = new TickAwaiter(node.tso.now());
    var subscription =
        node.node.subscribe(vchannel(1), MessageId.NONE, node.threads.loop("reader", 1000), all);
    node.node.demandTick(vchannel(1), all.target);
    assertThat(all.reached.await(60, TimeUnit.SECONDS)).isTrue();
    subscription.cancel();
    return all.reader.insertedKeys();
  }

  @Test
  void concurrentWritersLoseNothingAcrossARestart() throws Exception {
    int writers = 8;
    int writesPerWriter = 100;
    try (OnDiskStreamingNode node = new OnDiskStreamingNode(directory, Map.of())) {
      node.open(PCHANNEL, 1).get(30, TimeUnit.SECONDS);
      node.coord.add(StreamingFixtures.collection(1));
      node.append(/* atomic= */ false, StreamingFixtures.create(StreamingFixtures.collection(1)))
          .get(30, TimeUnit.SECONDS);
      List<CompletableFuture<AppendResponse>> responses = new ArrayList<>();
      CountDownLatch done = new CountDownLatch(writers);
      for (int w = 0; w < writers; w++) {
        long base = 1000L * w;
        node.threads
            .blocking("writer")
            .execute(() -> {
              for (int i = 0; i < writesPerWriter; i++) {
                var response =
                    i % 3 == 0
                        ? node.append(
                            /* atomic= */ true, delete(1, base + i), insert(1, base + i, 1))
                        : node.append(/* atomic= */ false, insert(1, base + i, 1));
                synchronized (responses) {
                  responses.add(response);
                }
                if (i % 7 == 0) {
                  response.join();
                }
              }
              done.countDown();
            });
      }
      assertThat(done.await(60, TimeUnit.SECONDS)).isTrue();
      CompletableFuture.allOf(responses.toArray(CompletableFuture[]::new))
          .get(60, TimeUnit.SECONDS);
      assertThat(keysOf(node)).hasSize(writers * writesPerWriter).doesNotHaveDuplicates();
    }
    try (OnDiskStreamingNode node = new OnDiskStreamingNode(directory, Map.of())) {
      node.coord.add(StreamingFixtures.collection(1));
      node.open(PCHANNEL, 2).get(30, TimeUnit.SECONDS);
      assertThat(keysOf(node)).hasSize(writers * writesPerWriter).doesNotHaveDuplicates();

      SegmentId sealed =
          node.append(/* atomic= */ false, manualFlush(1))
              .get(30, TimeUnit.SECONDS)
              .results()
              .getFirst()
              .sealed()
              .getFirst();
      // Polls for the flush; the read only serves as a delay.
      for (int i = 0; i < 3000 && !node.coord.isStored(sealed); i++) {
        keysOf(node);
      }
      assertThat(node.coord.isStored(sealed)).isTrue();
    }
  }

  @Test
  void opensSixteenChannelsConcurrently() throws Exception {
    for (long term = 1; term <= 2; term++) {
      try (OnDiskStreamingNode node = new OnDiskStreamingNode(directory, Map.of())) {
        List<CompletableFuture<?>> opening = new ArrayList<>();
        for (int i = 0; i < 16; i++) {
          opening.add(node.open(PChannel.of("by-dev-rootcoord-dml", i), term));
        }
        CompletableFuture.allOf(opening.toArray(CompletableFuture[]::new))
            .get(60, TimeUnit.SECONDS);
        assertThat(opening).allMatch(o -> !o.isCompletedExceptionally());
      }
    }
  }
}
