package io.elanus.server.management;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.management.NodeState.Broadcast;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.management.NodeState.Collection;
import io.elanus.server.management.NodeState.Copy;
import io.elanus.server.management.NodeState.Index;
import io.elanus.server.management.NodeState.Lock;
import io.elanus.server.management.NodeState.Memory;
import io.elanus.server.management.NodeState.Progress;
import io.elanus.server.management.NodeState.Server;
import io.elanus.server.management.NodeState.Shard;
import io.elanus.server.management.NodeState.Waiting;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the content, escaping and size limit of the status page.
final class StatusPageTest {
  private static final Server SERVER =
      new Server(
          "healthy",
          1,
          List.of("proxy"),
          "1.0",
          "2.6",
          "127.0.0.1:1",
          "data",
          /* uptimeSeconds= */ 90_061,
          /* coordinatorTerm= */ 3,
          new Memory(1, 2, null));

  private static Collection collection(String name) {
    return new Collection(
        "default",
        name,
        "loading",
        /* loadedPercent= */ 40,
        /* rows= */ 1_234,
        List.of(new Index("v", "HNSW", "in progress", 10, 20, "")),
        /* fields= */ 3,
        /* partitions= */ 1,
        /* shards= */ 2);
  }

  /// Renders a state in which `request-1` holds the lock `DB_NAME:d` while channel `v1` has not
  /// acknowledged its broadcast. Two requests wait for that lock; none waits for `DB_NAME:e`.
  private static String page(List<Collection> collections) {
    Broadcast stuck =
        new Broadcast(
            7,
            "DROP_COLLECTION",
            "acknowledging",
            "request-1",
            90,
            List.of("DB_NAME:d"),
            new Progress(
                List.of(
                    new Copy("v0", /* appended= */ true, /* acked= */ true),
                    new Copy("v1", /* appended= */ true, /* acked= */ false)),
                /* appendRetries= */ 1,
                /* callbackRetries= */ 2,
                "full"));
    Waiting waiting = new Waiting("request-2", 80, List.of("CLUSTER:c"), "DB_NAME:d");
    Lock free = new Lock("DB_NAME:e", /* exclusive= */ true, List.of("request-4"), List.of());
    Lock lock =
        new Lock(
            "DB_NAME:d",
            /* exclusive= */ true,
            List.of("request-1"),
            List.of("request-2", "request-3"));
    Shard shard = new Shard("dml_0_1v0", "123", 250);
    NodeState state =
        new NodeState(
            SERVER,
            collections,
            List.of(
                new Channel(
                    "dml_0",
                    /* open= */ true,
                    /* node= */ 4L,
                    /* term= */ 5,
                    /* lastTick= */ "124",
                    /* lagMs= */ 250L,
                    List.of(shard))),
            List.of(stuck),
            List.of(waiting),
            List.of(free, lock));
    return new String(StatusPage.render(state).body(), StandardCharsets.UTF_8);
  }

  @Test
  void rendersSectionsInOrder() {
    assertThat(page(List.of(collection("c"))))
        .containsSubsequence(
            "healthy",
            "1 d 1 h",
            "default.c",
            "loading 40 %",
            "1234",
            "10 of 20 rows",
            "DROP_COLLECTION",
            "request-1",
            "acknowledging",
            "v1",
            "full",
            "request-2",
            "80 ms",
            "DB_NAME:d",
            "held by request-1; waiting: request-2, request-3",
            "dml_0",
            "124",
            "250 ms")
        .doesNotContain("v0,", "DB_NAME:e");
  }

  @Test
  void escapesNames() {
    assertThat(page(List.of(collection("<b>\"x\"&"))))
        .contains("&lt;b&gt;&quot;x&quot;&amp;")
        .doesNotContain("<b>");
  }

  @Test
  void truncatesLongCollectionList() {
    List<Collection> many = new ArrayList<>();
    for (int i = 0; i < StatusPage.MAX_COLLECTIONS + 7; i++) {
      many.add(collection("c" + i));
    }

    assertThat(page(many)).contains("and 7 more").doesNotContain("default.c506");
  }
}
