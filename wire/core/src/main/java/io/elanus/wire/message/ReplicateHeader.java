package io.elanus.wire.message;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;

/// The origin of a message that was replicated from another cluster.
///
/// @param clusterId the source cluster
/// @param vchannel the channel in the source cluster
/// @param messageId the position in the source log
/// @param lastConfirmed the source position from which replication resumes after this message
/// @param timeTick the time tick in the source cluster
/// @param previous the source tick of the channel's preceding replicated message, or zero for the
///   first of an epoch. The sequencer rejects the message unless that is its checkpoint.
/// @param epoch the epoch of the link (see [io.elanus.wire.meta.ReplicationState])
public record ReplicateHeader(
    String clusterId,
    VChannel vchannel,
    MessageId messageId,
    MessageId lastConfirmed,
    HybridTs timeTick,
    HybridTs previous,
    long epoch) {}
