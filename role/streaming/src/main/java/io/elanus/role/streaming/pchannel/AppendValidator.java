package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.StreamingService.AppendRequest;
import org.jspecify.annotations.Nullable;

/// Validates an append before it modifies any state.
final class AppendValidator {
  /// Bounds a single row, and the work of splitting a message.
  private static final long MAX_MESSAGE_BYTES = 100L << 20;

  private AppendValidator() {}

  /// Performs the checks that do not depend on channel state. Throws PARAMETER_TOO_LARGE for a
  /// message above 100 MB and PARAMETER_INVALID for other violations.
  static void checkShape(AppendRequest request) {
    if (request.messages().isEmpty()) {
      throw DbException.invalid("append without messages");
    }
    boolean txn = request.atomic() && request.messages().size() > 1;
    for (WalMessage message : request.messages()) {
      if (!message.vchannel().equals(request.vchannel())) {
        throw DbException.invalid(
            "message of another channel", request.vchannel(), message.vchannel());
      }
      long bytes = PendingAppend.sizeOf(message);
      if (bytes > MAX_MESSAGE_BYTES) {
        throw DbException.withMessageSuffix(
            ErrorCode.PARAMETER_TOO_LARGE,
            "message of " + bytes + " bytes, the limit is " + MAX_MESSAGE_BYTES);
      }
      switch (message.body()) {
        case Message.TimeTick _,
            Message.BeginTxn _,
            Message.CommitTxn _,
            Message.RollbackTxn _,
            Message.CreateSegment _,
            Message.Flush _ ->
            throw DbException.invalid(message.type() + " can only be written by the sequencer");
        case Message.Insert insert -> checkData(request.vchannel(), insert.rows().rows());
        case Message.Delete delete
            when delete.keys().size() == 0 && message.header().receipt() != null -> {}
        case Message.Delete delete -> checkData(request.vchannel(), delete.keys().size());
        default -> {
          if (txn) {
            checkTxnBody(message);
          }
        }
      }
    }
  }

  /// Throws PARAMETER_INVALID unless `message` is an insert or a delete.
  static void checkTxnBody(WalMessage message) {
    if (!(message.body() instanceof Message.Insert)
        && !(message.body() instanceof Message.Delete)) {
      throw DbException.invalid(message.type() + " cannot be part of a transaction");
    }
  }

  private static void checkData(VChannel vchannel, int count) {
    if (count == 0) {
      throw DbException.invalid("message without rows for " + vchannel);
    }
    if (vchannel.isControlChannel()) {
      throw DbException.invalid("rows cannot be written to control channel " + vchannel);
    }
  }

  /// Validates `message` against the state it would be applied to.
  ///
  /// @throws DbException `COLLECTION_NOT_FOUND` or `PARTITION_NOT_FOUND` if its target does not
  ///   exist, `COLLECTION_SCHEMA_MISMATCH` if an insert has another schema version, `UNEXPECTED` if
  ///   it comes from the wrong cluster or was already replicated
  static void checkState(WalMessage message, ChannelState state) {
    checkSource(message, state.source());
    if (message.vchannel().isControlChannel()) {
      return;
    }
    ShardState shard = state.shard(message.vchannel());
    switch (message.body()) {
      case Message.Insert insert -> {
        ShardState found = require(shard, insert.collectionId(), message.vchannel());
        checkPartition(found, insert.partitionId());
        if (insert.schemaVersion() != found.schemaVersion()) {
          throw DbException.withMessageSuffix(
              ErrorCode.COLLECTION_SCHEMA_MISMATCH,
              "collection "
                  + found.collectionId()
                  + " is at schema version "
                  + found.schemaVersion()
                  + ", the rows are of version "
                  + insert.schemaVersion());
        }
      }
      case Message.Delete delete -> {
        ShardState found = require(shard, delete.collectionId(), message.vchannel());
        if (!delete.partitionId().equals(Message.Delete.ALL_PARTITIONS)) {
          checkPartition(found, delete.partitionId());
        }
      }
      case Message.ManualFlush flush -> require(shard, flush.collectionId(), message.vchannel());
      case Message.AlterCollection alter -> require(shard, alter.after().id(), message.vchannel());
      case Message.CreatePartition create ->
          require(shard, create.collectionId(), message.vchannel());
      case Message.DropPartition drop -> require(shard, drop.collectionId(), message.vchannel());
      case Message.TruncateCollection truncate ->
          require(shard, truncate.collectionId(), message.vchannel());
      default -> {}
    }
  }

  /// Enforces the replication role (rules B-02, B-32, X-01). A secondary accepts only its source's
  /// messages, in order, once and without gaps; a primary accepts no replicated messages.
  private static void checkSource(WalMessage message, @Nullable ReplicateCheckpoint source) {
    ReplicateHeader replicate = message.header().replicate();
    if (replicate == null) {
      if (source != null && !isLocalToSecondary(message.body(), source)) {
        throw DbException.withExactMessage(
            ErrorCode.UNEXPECTED,
            source.clusterId().startsWith(ReplicationState.RESTORE_SOURCE)
                ? "cannot write until 'elanus restore' has completed"
                : "cluster is not primary, cannot write: it is a secondary of "
                    + source.clusterId());
      }
      return;
    }
    if (source == null
        || source.epoch() == 0
        || !source.follows(replicate.clusterId(), replicate.epoch())) {
      throw DbException.withExactMessage(
          ErrorCode.UNEXPECTED,
          "%s does not replicate cluster %s in epoch %d"
              .formatted(message.vchannel(), replicate.clusterId(), replicate.epoch()));
    }
    if (!replicate.timeTick().isAfter(source.tick())) {
      throw DbException.withExactMessage(
          ErrorCode.UNEXPECTED,
          "message of tick %s is already replicated, up to %s"
              .formatted(replicate.timeTick(), source.tick()));
    }
    if (!replicate.previous().equals(source.tick())) {
      throw DbException.withExactMessage(
          ErrorCode.UNEXPECTED,
          "message of tick %s follows tick %s, but the checkpoint is at %s"
              .formatted(replicate.timeTick(), replicate.previous(), source.tick()));
    }
  }

  /// Returns whether a secondary may write `body` itself: a flush, which changes no data; a
  /// topology change, such as its promotion; or the DDL that installs an initial copy.
  private static boolean isLocalToSecondary(Message body, ReplicateCheckpoint source) {
    return body instanceof Message.ManualFlush
        || body instanceof Message.AlterReplicateConfig
        || (body instanceof Message.Broadcast && source.epoch() == 0);
  }

  private static ShardState require(
      @Nullable ShardState shard, CollectionId collection, VChannel vchannel) {
    if (shard == null || !shard.collectionId().equals(collection)) {
      throw DbException.withFields(
          ErrorCode.COLLECTION_NOT_FOUND, "collection", collection, "channel", vchannel);
    }
    return shard;
  }

  private static void checkPartition(ShardState shard, PartitionId partition) {
    if (!shard.hasPartition(partition)) {
      throw DbException.withFields(
          ErrorCode.PARTITION_NOT_FOUND,
          "collection",
          shard.collectionId(),
          "partition",
          partition);
    }
  }
}
