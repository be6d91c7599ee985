package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static io.elanus.role.streaming.StreamingFixtures.withWriteHeader;
import static io.elanus.role.streaming.StreamingHarness.CONTEXT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.StreamingService.AppendRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests that a stalled or damaged log harms nothing but its own writes.
final class LogFaultTest {
  @Test
  void abandonedWritesEndAlthoughTheLogIsStalled() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.log.holdCompletions();
      Cancellation client = new Cancellation();
      List<CompletableFuture<?>> writes = new ArrayList<>();
      for (int i = 1; i <= 100; i++) {
        WalMessage write = withWriteHeader(new WriteHeader(7, i, 1), insert(1, i, 1));
        AppendRequest request = new AppendRequest(vchannel(1), List.of(write), /* atomic= */ false);
        writes.add(harness.node.append(CONTEXT.withCancellation(client), request));
        harness.threads.pump();
      }
      MemoryPool pool = harness.memory.pool(MemoryUse.WAL);
      long heldBytes = pool.reservedBytes();

      client.cancel(DbException.of(ErrorCode.CANCELED));
      harness.threads.pump();

      assertThat(writes).allMatch(CompletableFuture::isCompletedExceptionally);
      assertThat(pool.reservedBytes())
          .as("only the batches in flight")
          .isPositive()
          .isLessThan(heldBytes / 10);
      harness.log.release();
      harness.threads.pump();
      assertThat(harness.readAll(1).insertedKeys()).hasSizeBetween(1, 8);
    }
  }

  @Test
  void damagedLogRejectsWritesUntilItIsReadableAgain() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.createCollection(1);
      harness.appendOne(insert(1, 1, 1));
      harness.threads.await(harness.node.closeChannels("a handover"));
      harness.log.failNextRead(
          DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, "is missing"));

      harness.crash();
      harness.threads.pump();

      assertThat(harness.node.damage()).singleElement().asString().contains("is missing");
      assertThatThrownBy(() -> harness.appendOne(insert(1, 2, 1)))
          .hasMessageContaining("accepts no writes");
      harness.threads.advance(Duration.ofSeconds(6));
      assertThat(harness.node.damage()).isEmpty();
      harness.appendOne(insert(1, 3, 1));
      SegmentId flushed = harness.appendOne(manualFlush(1)).sealed().getFirst();
      harness.threads.pump();
      assertThat(harness.coord.segment(flushed).stats().rows()).isEqualTo(2);
    }
  }
}
