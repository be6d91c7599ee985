package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.SegmentId;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStat;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Repeatedly kills a node that writes two-row transactions, seals segments and checkpoints
/// frequently. Every acknowledged transaction must survive completely and exactly once.
///
/// All writes go to collection 1; inserts read `insert(collection, firstKey, count)`.
@Timeout(300)
@Tag("full")
final class StreamingKillIT {
  private static final Map<String, String> SETTINGS =
      Map.of(
          "streaming.walRecovery.persistInterval", "30ms",
          "dataNode.channel.updateChannelCheckpointInterval", "50ms");

  @TempDir Path directory;

  /// The child process. Prints a line for each acknowledged transaction.
  static final class Writer {
    private Writer() {}

    public static void main(String[] args) throws Exception {
      OnDiskStreamingNode node = new OnDiskStreamingNode(Path.of(args[0]), SETTINGS);
      long term = Long.parseLong(args[1]);
      node.coord.add(StreamingFixtures.collection(1));
      node.open(PCHANNEL, term).get(30, TimeUnit.SECONDS);
      if (term == 1) {
        node.append(/* atomic= */ false, StreamingFixtures.create(StreamingFixtures.collection(1)))
            .get(30, TimeUnit.SECONDS);
      }
      System.out.println("open");
      for (int i = 0; ; i++) {
        node.append(/* atomic= */ true, insert(1, 2L * i, 1), insert(1, 2L * i + 1, 1))
            .get(30, TimeUnit.SECONDS);
        System.out.println("ack");
        if (i % 25 == 24) {
          node.append(/* atomic= */ false, manualFlush(1)).get(30, TimeUnit.SECONDS);
        }
      }
    }
  }

  /// Runs a writer, kills it after `killAfter` acknowledgments and returns how many it printed in
  /// total.
  private int runAndKill(long term, int killAfter) throws Exception {
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "-Xmx256m",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                Writer.class.getName(),
                directory.toString(),
                Long.toString(term))
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    int acknowledged = 0;
    try (BufferedReader out =
        new BufferedReader(
            new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
      for (String line = out.readLine(); line != null; line = out.readLine()) {
        acknowledged += line.equals("ack") ? 1 : 0;
        if (acknowledged == killAfter) {
          process.toHandle().destroyForcibly();
        }
      }
    }
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    return acknowledged;
  }

  @Test
  void acknowledgedTransactionsSurviveKillsWholeAndOnce() throws Exception {
    int kills = 3;
    int acknowledged = 0;
    for (int term = 1; term <= kills; term++) {
      // Each kill falls at a different point of the writer's 25-transaction flush cycle.
      acknowledged += runAndKill(term, 40 + 17 * term);
    }

    try (OnDiskStreamingNode node = new OnDiskStreamingNode(directory, SETTINGS)) {
      node.coord.add(StreamingFixtures.collection(1));
      node.open(PCHANNEL, 100).get(30, TimeUnit.SECONDS);
      node.append(/* atomic= */ false, insert(1, 1, 2)).get(30, TimeUnit.SECONDS);
      SegmentId last =
          node.append(/* atomic= */ false, manualFlush(1))
              .get(30, TimeUnit.SECONDS)
              .results()
              .getFirst()
              .sealed()
              .getFirst();
      // Polls for the flush. The empty insert is rejected and adds no rows.
      while (!node.coord.isStored(last)) {
        node.append(/* atomic= */ false, insert(1, 1, 0))
            .handle((_, _) -> true)
            .get(30, TimeUnit.SECONDS);
      }
      TreeSet<String> directories = new TreeSet<>();
      for (ObjectStat stat : node.objects.list("segments/")) {
        directories.add(stat.key().substring(0, stat.key().lastIndexOf('/')));
      }
      int rows = 0;
      for (String path : directories) {
        rows += SealedSegment.open(node.objects, path).rows();
      }
      assertThat(rows % 2).isZero();
      // One pair of rows was inserted above, and each kill may leave one unacknowledged pair.
      assertThat(rows / 2 - 1).isBetween(acknowledged, acknowledged + kills);
    }
  }
}
