package io.elanus.role.coord.catalog;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.wire.meta.CollectionMeta;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Places new VChannels on the PChannels that carry the fewest VChannels, counting those of
/// in-flight creations.
///
/// A WAL in the object store is different: the PChannels of a node share a budget of uploads, and
/// each upload carries the writes of only one. There, new VChannels therefore fill one PChannel per
/// node before they use another.
///
/// Confined to the broadcaster's event loop.
public final class ChannelPlacer {
  /// A PChannel moves only as a whole, so it must not take more than a new node could relieve it
  /// of.
  private static final int MAX_SHARED = 32;

  /// The PChannels' current owners and load.
  ///
  /// @param owner returns null for a PChannel that is changing owners
  public record Usage(
      Function<PChannel, @Nullable NodeId> owner,
      Predicate<PChannel> isBusy,
      Predicate<PChannel> isDamaged) {}

  private final Map<PChannel, Integer> counts = new LinkedHashMap<>();
  private final Usage usage;
  private final boolean isSharing;

  /// Creates a placer. The order of `pchannels` breaks ties.
  ///
  /// @param isSharing whether VChannels should share PChannels
  public ChannelPlacer(List<PChannel> pchannels, Usage usage, boolean isSharing) {
    this.usage = usage;
    this.isSharing = isSharing;
    pchannels.forEach(pchannel -> counts.put(pchannel, 0));
  }

  /// Counts the VChannels of a created or recovered collection.
  public void add(CollectionMeta collection) {
    for (VChannel vchannel : collection.vchannels()) {
      counts.merge(vchannel.pchannel(), 1, Integer::sum);
    }
  }

  void remove(CollectionMeta collection) {
    for (VChannel vchannel : collection.vchannels()) {
      counts.merge(vchannel.pchannel(), -1, Integer::sum);
    }
  }

  /// Reserves one PChannel per shard, all distinct if there are enough undamaged ones. They count
  /// as used until [#release].
  public List<PChannel> reserve(int shards) {
    List<PChannel> order = new ArrayList<>(counts.keySet());
    order.sort(Comparator.comparing(counts::get)); // Stable, so ties keep the index order.
    if (isSharing) {
      List<PChannel> shared = sharedChannels();
      order.sort(Comparator.comparing(usage.isBusy::test));
      order.removeAll(shared);
      order.addAll(0, shared);
    }
    List<PChannel> intact = order.stream().filter(usage.isDamaged.negate()).toList();
    order = intact.isEmpty() ? order : intact;
    List<PChannel> chosen = new ArrayList<>(shards);
    for (int shard = 0; shard < shards; shard++) {
      PChannel pchannel = order.get(shard % order.size());
      chosen.add(pchannel);
      counts.merge(pchannel, 1, Integer::sum);
    }
    return chosen;
  }

  /// Returns the fullest PChannel with room of each node, starting with the node that has the
  /// fewest VChannels.
  private List<PChannel> sharedChannels() {
    Map<NodeId, Integer> totals = new HashMap<>();
    Map<NodeId, PChannel> fullest = new LinkedHashMap<>();
    counts.forEach((pchannel, count) -> {
      NodeId node = usage.owner.apply(pchannel);
      if (node != null) {
        totals.merge(node, count, Integer::sum);
        if (count < MAX_SHARED && !usage.isBusy.test(pchannel) && !usage.isDamaged.test(pchannel)) {
          // The later one wins a tie, because the first PChannel also carries the control channel.
          fullest.merge(
              node,
              pchannel,
              (best, other) -> count >= counts.getOrDefault(best, 0) ? other : best);
        }
      }
    });
    return fullest.keySet().stream()
        .sorted(Comparator.comparing(totals::get))
        .map(fullest::get)
        .toList();
  }

  /// Releases a reservation, whether or not the collection was created.
  public void release(List<PChannel> reserved) {
    reserved.forEach(pchannel -> counts.merge(pchannel, -1, Integer::sum));
  }
}
