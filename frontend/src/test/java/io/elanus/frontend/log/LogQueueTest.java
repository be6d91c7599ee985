package io.elanus.frontend.log;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.testkit.TestThreads;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class LogQueueTest {
  @Test
  void keepsTheNewestLinesWhileTheWriterIsBlocked() {
    TestThreads threads = new TestThreads();
    StringBuilder written = new StringBuilder();
    LogQueue queue =
        new LogQueue(
            threads.pool("log", 1, 1),
            /* capacityBytes= */ 12,
            bytes -> {
              written.append(new String(bytes, UTF_8));
              return true;
            });

    for (int i = 0; i < 1000; i++) {
      queue.add((i + "\n").getBytes(UTF_8));
    }
    queue.add("fatal\n".getBytes(UTF_8));
    CompletableFuture<Void> flushed = queue.flushed();

    assertThat(flushed).isNotDone();
    threads.await(flushed);
    assertThat(written).hasToString("999 lines dropped\n999\nfatal\n");
  }
}
