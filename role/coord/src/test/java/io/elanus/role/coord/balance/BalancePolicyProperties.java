package io.elanus.role.coord.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.role.coord.balance.BalancePolicy.ChannelLoad;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Checks the plans of [BalancePolicy] on random clusters (rule W-14).
class BalancePolicyProperties {
  private static final int ROUNDS = 300;
  private static final double BUSY = 10 << 20;

  private static List<NodeId> nodes(int count) {
    return LongStream.rangeClosed(1, count).mapToObj(NodeId::new).toList();
  }

  private static List<ChannelLoad> randomChannels(Rng rng, List<NodeId> nodes) {
    List<NodeId> owners = nodes.subList(0, 1 + rng.nextInt(nodes.size()));
    List<ChannelLoad> channels = new ArrayList<>();
    for (int i = rng.nextInt(40); i >= 0; i--) {
      channels.add(
          new ChannelLoad(
              PChannel.of("c", i),
              owners.get(rng.nextInt(owners.size())),
              rng.nextInt(4),
              Seeds.oneIn(rng, 3) ? rng.nextDouble() * BUSY : 0,
              Seeds.oneIn(rng, 5)));
    }
    return channels;
  }

  private static List<ChannelLoad> apply(List<ChannelLoad> channels, Map<PChannel, NodeId> moves) {
    return channels.stream()
        .map(each ->
            new ChannelLoad(
                each.pchannel(),
                moves.getOrDefault(each.pchannel(), each.owner()),
                each.vchannels(),
                each.bytesPerSecond(),
                each.pinned()))
        .toList();
  }

  private static List<Double> perNode(
      List<NodeId> nodes, List<ChannelLoad> channels, ToDoubleFunction<ChannelLoad> value) {
    return nodes.stream()
        .map(node ->
            channels.stream().filter(each -> node.equals(each.owner())).mapToDouble(value).sum())
        .toList();
  }

  private static double countSpread(List<NodeId> nodes, List<ChannelLoad> channels) {
    List<Double> counts = perNode(nodes, channels, _ -> 1);
    return Collections.max(counts) - Collections.min(counts);
  }

  /// Applies plans until none is left, and fails if they do not converge.
  private static List<ChannelLoad> balance(List<NodeId> nodes, List<ChannelLoad> initial) {
    List<ChannelLoad> channels = apply(initial, BalancePolicy.evenCounts(nodes, initial));
    for (int round = 0; round < 20; round++) {
      assertThat(BalancePolicy.evenCounts(nodes, channels)).isEmpty();
      Map<PChannel, NodeId> moves = BalancePolicy.evenWeights(nodes, channels);
      if (moves.isEmpty()) {
        return channels;
      }
      assertThat(channels).noneMatch(each -> each.pinned() && moves.containsKey(each.pchannel()));
      channels = apply(channels, moves);
    }
    throw new AssertionError("the channels keep moving");
  }

  @Test
  void evensCountsWithTheFewestMoves() {
    Seeds.forEach(
        "counts",
        ROUNDS,
        rng -> {
          List<NodeId> nodes = nodes(1 + rng.nextInt(8));
          List<ChannelLoad> channels = randomChannels(rng, nodes);
          List<Double> counts = new ArrayList<>(perNode(nodes, channels, _ -> 1));
          counts.sort(Collections.reverseOrder());
          int surplus = 0;
          for (int i = 0; i < nodes.size(); i++) {
            int share =
                channels.size() / nodes.size() + (i < channels.size() % nodes.size() ? 1 : 0);
            surplus += Math.max(0, counts.get(i).intValue() - share);
          }

          Map<PChannel, NodeId> moves = BalancePolicy.evenCounts(nodes, channels);

          assertThat(countSpread(nodes, apply(channels, moves))).isLessThanOrEqualTo(1);
          assertThat(moves).hasSize(surplus);
        });
  }

  @Test
  void convergesWithEvenCountsAndRespectsCooldowns() {
    Seeds.forEach(
        "convergence",
        ROUNDS,
        rng -> {
          List<NodeId> nodes = nodes(1 + rng.nextInt(8));

          List<ChannelLoad> balanced = balance(nodes, randomChannels(rng, nodes));

          assertThat(countSpread(nodes, balanced)).isLessThanOrEqualTo(1);
        });
  }

  /// Adds nodes as [ChannelBalancer] does, a few channels at a time.
  private static List<ChannelLoad> grow(List<NodeId> nodes, List<ChannelLoad> initial) {
    List<ChannelLoad> channels = initial;
    while (countSpread(nodes, channels) > 1) {
      channels =
          apply(
              channels, BalancePolicy.rampUp(BalancePolicy.evenCounts(nodes, channels), channels));
    }
    return balance(nodes, channels);
  }

  @Test
  void addedNodesTakeTheirShareOfTheShards() {
    for (int shards : new int[] {12, 20, 30, 100}) {
      for (double ratePerShard : new double[] {0, 2_000, BUSY}) {
        List<ChannelLoad> channels = new ArrayList<>();
        for (int i = 0; i < 16; i++) {
          int count = shards / 16 + (i < shards % 16 ? 1 : 0);
          channels.add(
              new ChannelLoad(
                  PChannel.of("c", i),
                  new NodeId(1),
                  count,
                  count * ratePerShard,
                  /* pinned= */ false));
        }
        for (int size : new int[] {3, 5}) {
          channels = grow(nodes(size), channels);

          assertThat(Collections.max(perNode(nodes(size), channels, ChannelLoad::vchannels)))
              .as("%s shards on %s nodes", shards, size)
              .isLessThanOrEqualTo(1.25 * shards / size);
        }
      }
    }
  }

  @Test
  void spreadsBusyChannels() {
    Seeds.forEach(
        "busy",
        ROUNDS,
        rng -> {
          List<NodeId> nodes = nodes(2 + rng.nextInt(3));
          int busyPerNode = 1 + rng.nextInt(2);
          List<ChannelLoad> channels = new ArrayList<>();
          for (int i = 0; i < 16; i++) {
            NodeId owner = nodes.get(rng.nextInt(nodes.size()));
            double rate = i < busyPerNode * nodes.size() ? BUSY : 0;
            channels.add(new ChannelLoad(PChannel.of("c", i), owner, 1, rate, /* pinned= */ false));
          }

          assertThat(perNode(nodes, balance(nodes, channels), ChannelLoad::bytesPerSecond))
              .containsOnly(busyPerNode * BUSY);
        });
  }

  @Test
  void rampsUpANewNodeStartingWithTheLightestChannel() {
    List<NodeId> nodes = nodes(2);
    List<ChannelLoad> channels = new ArrayList<>();
    for (int i = 0; i < 16; i++) {
      double rate = i < 4 ? BUSY : 0;
      channels.add(
          new ChannelLoad(PChannel.of("c", i), nodes.getFirst(), 1, rate, /* pinned= */ false));
    }
    List<Double> counts = new ArrayList<>();
    List<Double> rates = new ArrayList<>();

    for (int round = 0; round < 5; round++) {
      channels =
          apply(
              channels, BalancePolicy.rampUp(BalancePolicy.evenCounts(nodes, channels), channels));
      counts.add(perNode(nodes, channels, _ -> 1).getLast());
      rates.add(perNode(nodes, channels, ChannelLoad::bytesPerSecond).getLast());
    }

    assertThat(counts).containsExactly(1.0, 2.0, 4.0, 6.0, 8.0);
    assertThat(rates).startsWith(0.0).endsWith(2 * BUSY);
  }

  @Test
  void spreadsVChannels() {
    List<NodeId> nodes = nodes(2);
    List<ChannelLoad> channels = new ArrayList<>();
    for (int i = 0; i < 16; i++) {
      int vchannels = i < 4 ? 1 : 0;
      channels.add(
          new ChannelLoad(
              PChannel.of("c", i), nodes.get(i / 8), vchannels, 0, /* pinned= */ false));
    }

    assertThat(perNode(nodes, balance(nodes, channels), ChannelLoad::vchannels)).containsOnly(2.0);
  }

  @Test
  void ignoresNoiseAndTrickles() {
    Seeds.forEach(
        "noise",
        ROUNDS,
        rng -> {
          List<NodeId> nodes = nodes(2);
          boolean trickle = Seeds.oneIn(rng, 2);
          List<ChannelLoad> channels = new ArrayList<>();
          for (int i = 0; i < 16; i++) {
            double rate = trickle ? rng.nextInt(4_000) : BUSY * (0.9 + 0.2 * rng.nextDouble());
            channels.add(
                new ChannelLoad(
                    PChannel.of("c", i), nodes.get(i % 2), 1, rate, /* pinned= */ false));
          }

          assertThat(BalancePolicy.evenWeights(nodes, channels)).isEmpty();
        });
  }

  @Test
  void placesTheChannelsOfALostNodeEvenly() {
    Seeds.forEach(
        "placement",
        ROUNDS,
        rng -> {
          List<NodeId> nodes = nodes(2 + rng.nextInt(7));
          List<NodeId> survivors = nodes.subList(1, nodes.size());
          List<ChannelLoad> all = balance(nodes, randomChannels(rng, nodes));
          List<ChannelLoad> kept = new ArrayList<>(all);
          kept.removeIf(each -> nodes.getFirst().equals(each.owner()));
          List<ChannelLoad> lost = new ArrayList<>(all);
          lost.removeAll(kept);

          Map<PChannel, NodeId> placed = BalancePolicy.place(survivors, kept, lost);

          assertThat(placed).hasSameSizeAs(lost);
          assertThat(survivors).containsAll(placed.values());
          assertThat(countSpread(survivors, apply(all, placed))).isLessThanOrEqualTo(1);
        });
  }
}
