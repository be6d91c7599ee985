package io.elanus.role.coord.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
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
  private final Set<PChannel> busy = new HashSet<>();
  private final Set<PChannel> damaged = new HashSet<>();
  private final ChannelPlacer.Usage usage =
      new ChannelPlacer.Usage(this::ownerOf, busy::contains, damaged::contains);
  private final ChannelPlacer sharing = new ChannelPlacer(pchannels, usage, /* isSharing= */ true);
  private final ChannelPlacer spreading =
      new ChannelPlacer(pchannels, usage, /* isSharing= */ false);

  private NodeId ownerOf(PChannel pchannel) {
    return new NodeId(1 + pchannels.indexOf(pchannel) % 3);
  }

  /// Places collections of one shard, and returns their number by channel.
  private static Map<PChannel, Integer> place(ChannelPlacer placer, int collections) {
    Map<PChannel, Integer> counts = new TreeMap<>();
    for (int i = 0; i < collections; i++) {
      counts.merge(placer.reserve(/* shards= */ 1).getFirst(), 1, Integer::sum);
    }
    return counts;
  }

  @Test
  void spreadsOverAllChannelsUnlessTheyShareUploads() {
    assertThat(place(spreading, 16)).hasSize(16);
  }

  @Test
  void fillsOneChannelPerNodeAndFinallyAllEvenly() {
    Map<PChannel, Integer> first = place(sharing, 96);

    assertThat(first.values()).containsExactly(32, 32, 32);
    assertThat(first.keySet()).map(this::ownerOf).doesNotHaveDuplicates();
    assertThat(place(sharing, 13 * 32))
        .hasSize(13)
        .doesNotContainKeys(first.keySet().toArray(PChannel[]::new));
    assertThat(place(sharing, 16)).hasSize(16);
  }

  @Test
  void neverUsesADamagedChannelWhileAnotherIsIntact() {
    damaged.addAll(pchannels.subList(1, 16));

    assertThat(sharing.reserve(/* shards= */ 2)).containsOnly(pchannels.getFirst());
    assertThat(spreading.reserve(/* shards= */ 2)).containsOnly(pchannels.getFirst());
  }

  @Test
  void avoidsBusyChannels() {
    busy.addAll(place(sharing, 3).keySet());

    assertThat(place(sharing, 9).keySet()).hasSize(3).doesNotContainAnyElementsOf(busy);
  }

  @Test
  void shardsOfACollectionGetDifferentChannels() {
    place(sharing, 5);

    List<PChannel> shards = sharing.reserve(/* shards= */ 16);

    assertThat(shards).doesNotHaveDuplicates();
    assertThat(shards.subList(0, 3)).map(this::ownerOf).doesNotHaveDuplicates();
  }
}
