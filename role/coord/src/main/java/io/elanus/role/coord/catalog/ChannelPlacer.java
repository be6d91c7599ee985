package io.elanus.role.coord.catalog;

import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.wire.meta.CollectionMeta;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// Places new VChannels on the PChannels that carry the fewest VChannels, counting those of
/// in-flight creations. A PChannel moves only as a whole and a VChannel never changes its PChannel,
/// so all PChannels are used even on one node. Otherwise, added nodes could not take their share.
///
/// Confined to the broadcaster's event loop.
public final class ChannelPlacer {
  private final Map<PChannel, Integer> counts = new LinkedHashMap<>();
  private final Predicate<PChannel> isDamaged;

  /// Creates a placer. The order of `pchannels` breaks ties.
  public ChannelPlacer(List<PChannel> pchannels, Predicate<PChannel> isDamaged) {
    this.isDamaged = isDamaged;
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
    List<PChannel> intact = order.stream().filter(isDamaged.negate()).toList();
    order = intact.isEmpty() ? order : intact;
    List<PChannel> chosen = new ArrayList<>(shards);
    for (int shard = 0; shard < shards; shard++) {
      PChannel pchannel = order.get(shard % order.size());
      chosen.add(pchannel);
      counts.merge(pchannel, 1, Integer::sum);
    }
    return chosen;
  }

  /// Releases a reservation, whether or not the collection was created.
  public void release(List<PChannel> reserved) {
    reserved.forEach(pchannel -> counts.merge(pchannel, -1, Integer::sum));
  }
}
