package io.elanus.role.coord.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.PChannel;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ChannelPlacerTest {
  private final List<PChannel> pchannels =
      IntStream.range(0, 16).mapToObj(i -> PChannel.of("dml", i)).toList();
  private final Set<PChannel> damaged = new HashSet<>();
  private final ChannelPlacer placer = new ChannelPlacer(pchannels, damaged::contains);

  /// Places collections of one shard, and returns their number by channel.
  private Map<PChannel, Integer> place(int collections) {
    Map<PChannel, Integer> counts = new TreeMap<>();
    for (int i = 0; i < collections; i++) {
      counts.merge(placer.reserve(/* shards= */ 1).getFirst(), 1, Integer::sum);
    }
    return counts;
  }

  @Test
  void spreadsOverAllChannelsSoThatAddedNodesCanTakeSome() {
    assertThat(place(30).values()).hasSize(16).containsOnly(1, 2);
  }

  @Test
  void neverUsesADamagedChannelWhileAnotherIsIntact() {
    damaged.addAll(pchannels.subList(1, 16));

    assertThat(placer.reserve(/* shards= */ 2)).containsOnly(pchannels.getFirst());
  }

  @Test
  void shardsOfACollectionGetDifferentChannels() {
    place(5);

    assertThat(placer.reserve(/* shards= */ 16)).doesNotHaveDuplicates();
  }
}
