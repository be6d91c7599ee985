package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.List;

/// Resolves the collection and the start position of a VChannel.
///
/// Thread-safe.
final class VChannelLookup {
  private VChannelLookup() {}

  /// Parses the collection id from a name of the form `<pchannel>_<collection>v<shard>`.
  ///
  /// @throws DbException CHANNEL_NOT_FOUND for any other name
  static CollectionId collectionOf(VChannel vchannel) {
    try {
      return vchannel.collection();
    } catch (NumberFormatException | IndexOutOfBoundsException e) {
      throw notFound(vchannel).causedBy(e);
    }
  }

  private static DbException notFound(VChannel vchannel) {
    return DbException.withFields(ErrorCode.CHANNEL_NOT_FOUND, "channel", vchannel);
  }

  /// Returns the channel's start position, or the beginning of the WAL if none was recorded.
  static ChannelCheckpoint startOf(
      CollectionMeta collection, List<ChannelCheckpoint> starts, VChannel vchannel) {
    for (ChannelCheckpoint start : starts) {
      if (start.vchannel().equals(vchannel)) {
        return start;
      }
    }
    if (!collection.vchannels().contains(vchannel)) {
      throw notFound(vchannel);
    }
    return new ChannelCheckpoint(vchannel, MessageId.NONE, HybridTs.ZERO);
  }
}
