package io.elanus.wire.message;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;

/// The origin of a message that was replicated from another cluster.
///
/// Immutable.
///
/// @param clusterId the source cluster
/// @param vchannel the channel in the source cluster
/// @param messageId the position in the source log
/// @param lastConfirmed the source position from which replication resumes after this message
/// @param timeTick the time tick in the source cluster
public record ReplicateHeader(
    String clusterId,
    VChannel vchannel,
    MessageId messageId,
    MessageId lastConfirmed,
    HybridTs timeTick) {}
