package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class LoopThreadTest {
  @Test
  void onlySmallRequestsStayOnAnEventLoop() {
    try (SystemThreads threads = new SystemThreads("test", (_, _) -> {});
        Loop loop = threads.loop("loop", 8)) {
      assertThat(continuesOnLoop(loop, LoopThread.MAX_REQUEST_BYTES)).isTrue();
      assertThat(continuesOnLoop(loop, LoopThread.MAX_REQUEST_BYTES + 1)).isFalse();
    }
  }

  private static boolean continuesOnLoop(Loop loop, long bytes) {
    return CompletableFuture.supplyAsync(
            LoopThread::isCurrent,
            task -> loop.execute(() -> LoopThread.offloadIfLarge(bytes, task)))
        .join();
  }

  @Test
  void forbiddenWorkFailsOnlyOnAnEventLoop() {
    Runnable work = () -> LoopThread.forbid("a test");
    try (SystemThreads threads = new SystemThreads("test", (_, _) -> {});
        Loop loop = threads.loop("loop", 8)) {
      CompletableFuture.runAsync(work, threads.blocking("worker")).join();
      assertThatThrownBy(CompletableFuture.runAsync(work, loop)::join)
          .hasMessageContaining("a test runs on an event loop");
    }
  }
}
