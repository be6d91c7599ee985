package io.elanus.bench.scale;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 300, unit = TimeUnit.SECONDS)
class TreeReduceTest {
  private static long bytesPerSearch(LocalCluster cluster, ShardedCollection collection, int topK) {
    long before = cluster.shardResponseBytes();
    collection.search(topK, List.of("v"));
    return cluster.shardResponseBytes() - before;
  }

  @Test
  void proxyInputGrowsWithShardsAndTopKButNotWithSegments() throws IOException {
    try (LocalCluster cluster =
        new LocalCluster(null, LocalCluster.Transport.DIRECT, ShardedCollection.SETTINGS)) {
      ShardedCollection.startMembers(cluster);
      ShardedCollection base = new ShardedCollection(cluster, 2, 1, 100);
      ShardedCollection fragmented = new ShardedCollection(cluster, 2, 6, 100);
      ShardedCollection wide = new ShardedCollection(cluster, 8, 1, 100);
      long bytes = bytesPerSearch(cluster, base, 10);

      assertThat(fragmented.segments()).isEqualTo(6 * base.segments());
      assertThat(bytesPerSearch(cluster, fragmented, 10)).isEqualTo(bytes);
      assertThat(bytesPerSearch(cluster, wide, 10)).isEqualTo(4 * bytes);
      assertThat(bytesPerSearch(cluster, base, 30)).isBetween(2 * bytes, 3 * bytes);
    }
  }
}
