package io.elanus.role.coord.balance;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Decides which StreamingNode should own which PChannel (rule W-14). Even channel counts come
/// first, and even *weights* second. A channel's weight is its VChannel count plus its write
/// throughput, each relative to the mean of all channels.
///
/// Every method returns the new owner of each channel that should get one. The result depends only
/// on the arguments.
final class BalancePolicy {
  /// The smallest mean throughput, so that a trickle of writes has no significant weight.
  private static final double MIN_MEAN_BYTES_PER_SECOND = 16 << 10;

  /// An exchange must relieve the heavier node of this share of its weight, and of [#MIN_GAIN].
  private static final double MIN_RELATIVE_GAIN = 0.1;

  private static final double MIN_GAIN = 0.5;

  /// Bounds the disruption and the planning time of one call to [#evenWeights].
  private static final int MAX_EXCHANGES = 4;

  private BalancePolicy() {}

  /// The input for one channel.
  ///
  /// @param owner its current or last owner, or null if it never had one
  /// @param pinned whether [#evenWeights] must leave it where it is
  record ChannelLoad(
      PChannel pchannel,
      @Nullable NodeId owner,
      double vchannels,
      double bytesPerSecond,
      boolean pinned) {}

  private record Item(ChannelLoad load, int index, double weight) {}

  /// A node with the channels that the plan gives it so far.
  private static final class Bin {
    final NodeId node;
    final int index;
    final List<Item> items = new ArrayList<>();
    double weight;

    Bin(NodeId node, int index) {
      this.node = node;
      this.index = index;
    }

    int count() {
      return items.size();
    }

    void add(Item item) {
      items.add(item);
      weight += item.weight;
    }

    void moveTo(Bin other, Item item) {
      items.remove(item);
      weight -= item.weight;
      other.add(item);
    }
  }

  private static final Comparator<Bin> BY_WEIGHT = Comparator.comparingDouble(bin -> bin.weight);
  private static final Comparator<Bin> BY_COUNT =
      Comparator.comparingInt(Bin::count).thenComparing(BY_WEIGHT);

  /// Gives each of the `unassigned` channels, heaviest first, to the node with the fewest channels.
  /// Its last owner wins ties, and then the node with the lowest weight.
  ///
  /// @param nodes not empty
  static SortedMap<PChannel, NodeId> place(
      List<NodeId> nodes, List<ChannelLoad> assigned, List<ChannelLoad> unassigned) {
    List<ChannelLoad> all = new ArrayList<>(assigned);
    all.addAll(unassigned);
    List<Item> items = weigh(all);
    List<Bin> bins = bins(nodes, items.subList(0, assigned.size()));
    List<Item> homeless = new ArrayList<>(items.subList(assigned.size(), items.size()));
    homeless.sort(Comparator.comparingDouble(Item::weight).reversed());
    SortedMap<PChannel, NodeId> owners = new TreeMap<>();
    for (Item item : homeless) {
      Bin bin =
          Collections.min(
              bins,
              Comparator.comparingInt(Bin::count)
                  .thenComparing(other -> !other.node.equals(item.load.owner))
                  .thenComparing(BY_WEIGHT));
      bin.add(item);
      owners.put(item.load.pchannel, bin.node);
    }
    return owners;
  }

  /// Makes the fewest moves after which the channel counts of `nodes` differ by at most one,
  /// choosing channels that also even out the weights. Channels of other nodes stay.
  static SortedMap<PChannel, NodeId> evenCounts(List<NodeId> nodes, List<ChannelLoad> channels) {
    List<Bin> bins = bins(nodes, weigh(channels));
    while (!bins.isEmpty()) {
      Bin from = Collections.max(bins, BY_COUNT);
      Bin to = Collections.min(bins, BY_COUNT);
      if (from.count() - to.count() <= 1) {
        break;
      }
      double ideal = (from.weight - to.weight) / 2;
      // Ties interleave the channels, because a collection's shards get consecutive ones.
      from.moveTo(
          to,
          Collections.min(
              from.items,
              Comparator.<Item>comparingDouble(item -> Math.abs(item.weight - ideal))
                  .thenComparing(item -> item.index % bins.size() != to.index)));
    }
    return moves(bins);
  }

  /// Returns the number of handovers that should run at once. Opening a channel takes CPU time, so
  /// a channel pauses for less if the others keep being served until it is their turn.
  static int maxConcurrentMoves(int channels) {
    return Math.max(2, channels / 8);
  }

  /// Returns the lightest of `moves`, up to [#maxConcurrentMoves], that at most double the channel
  /// count of each destination or give it its first channel. A process that has just started opens
  /// channels slowly, and that should affect few clients.
  static SortedMap<PChannel, NodeId> rampUp(
      SortedMap<PChannel, NodeId> moves, List<ChannelLoad> channels) {
    Map<NodeId, Integer> allowed = new TreeMap<>();
    for (ChannelLoad load : channels) {
      if (load.owner != null) {
        allowed.merge(load.owner, 1, Integer::sum);
      }
    }
    List<Item> items = weigh(channels);
    items.sort(Comparator.comparingDouble(Item::weight));
    SortedMap<PChannel, NodeId> selected = new TreeMap<>();
    for (Item item : items) {
      NodeId to = moves.get(item.load.pchannel);
      if (to != null
          && selected.size() < maxConcurrentMoves(items.size())
          && allowed.getOrDefault(to, 1) > 0) {
        allowed.put(to, allowed.getOrDefault(to, 1) - 1);
        selected.put(item.load.pchannel, to);
      }
    }
    return selected;
  }

  /// Exchanges channels between `nodes` where that relieves the heavier node significantly. The
  /// spread of the channel counts does not grow.
  static SortedMap<PChannel, NodeId> evenWeights(List<NodeId> nodes, List<ChannelLoad> channels) {
    List<Bin> bins = bins(nodes, weigh(channels));
    for (int i = 0; i < MAX_EXCHANGES; i++) {
      bins.sort(BY_WEIGHT.reversed());
      if (!relieveOne(bins)) {
        break;
      }
    }
    return moves(bins);
  }

  /// Applies the best exchange of the heaviest node that has one. Returns false if none has.
  private static boolean relieveOne(List<Bin> heaviestFirst) {
    for (Bin heavy : heaviestFirst) {
      Exchange exchange = heavy.count() > 1 ? bestExchange(heavy, heaviestFirst) : null;
      if (exchange != null) {
        heavy.moveTo(exchange.light, exchange.give);
        if (exchange.take != null) {
          exchange.light.moveTo(heavy, exchange.take);
        }
        return true;
      }
    }
    return false;
  }

  /// Moves `give` to the node `light`, and `take`, if any, in the other direction.
  private record Exchange(Bin light, Item give, @Nullable Item take) {}

  private static @Nullable Exchange bestExchange(Bin heavy, List<Bin> bins) {
    Exchange best = null;
    double bestGain = Math.max(MIN_GAIN, MIN_RELATIVE_GAIN * heavy.weight);
    for (Bin light : bins) {
      double difference = heavy.weight - light.weight;
      if (difference / 2 <= bestGain) {
        continue;
      }
      List<@Nullable Item> returns = new ArrayList<>();
      if (heavy.count() > light.count()) {
        returns.add(null);
      }
      returns.addAll(movable(light));
      for (Item give : movable(heavy)) {
        for (Item take : returns) {
          double shifted = give.weight - (take == null ? 0 : take.weight);
          double gain = Math.min(shifted, difference - shifted);
          if (gain > bestGain) {
            bestGain = gain;
            best = new Exchange(light, give, take);
          }
        }
      }
    }
    return best;
  }

  private static List<Item> movable(Bin bin) {
    return bin.items.stream().filter(item -> !item.load.pinned).toList();
  }

  private static List<Item> weigh(List<ChannelLoad> channels) {
    double meanVChannels =
        Math.max(1, channels.stream().mapToDouble(ChannelLoad::vchannels).average().orElse(0));
    double meanBytesPerSecond =
        Math.max(
            MIN_MEAN_BYTES_PER_SECOND,
            channels.stream().mapToDouble(ChannelLoad::bytesPerSecond).average().orElse(0));
    List<Item> items = new ArrayList<>();
    for (ChannelLoad load : channels) {
      double weight = load.vchannels / meanVChannels + load.bytesPerSecond / meanBytesPerSecond;
      items.add(new Item(load, items.size(), weight));
    }
    return items;
  }

  private static List<Bin> bins(List<NodeId> nodes, List<Item> items) {
    Map<NodeId, Bin> bins = new TreeMap<>();
    nodes.forEach(node -> bins.put(node, new Bin(node, bins.size())));
    for (Item item : items) {
      Bin bin = item.load.owner == null ? null : bins.get(item.load.owner);
      if (bin != null) {
        bin.add(item);
      }
    }
    return new ArrayList<>(bins.values());
  }

  private static SortedMap<PChannel, NodeId> moves(List<Bin> bins) {
    SortedMap<PChannel, NodeId> moves = new TreeMap<>();
    for (Bin bin : bins) {
      for (Item item : bin.items) {
        if (!Objects.equals(item.load.owner, bin.node)) {
          moves.put(item.load.pchannel, bin.node);
        }
      }
    }
    return moves;
  }
}
