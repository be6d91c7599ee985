package io.elanus.wire.service;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.meta.ReplicateCheckpoint;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The write side of the WAL for the PChannels that a StreamingNode owns. In a cluster, a router
/// with the same interface forwards calls to the owner.
///
/// The *sequencer* is the single writer of a PChannel, which orders its appends and assigns their
/// time ticks.
///
/// Thread-safe.
public interface StreamingService {
  /// Takes ownership of a PChannel and recovers its state.
  ///
  /// @return completes once appends and reads are served. Fails with `CHANNEL_NOT_AVAILABLE` if the
  ///   term is stale.
  CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request);

  /// Flushes a PChannel that is about to move, so that its next owner has little to replay. The
  /// channel is served meanwhile. Idempotent.
  ///
  /// @return completes when the flush is done or unnecessary, and at the latest by the deadline
  CompletableFuture<Done> prepareHandover(CallContext context, PrepareHandover request);

  /// Gives up a PChannel: rejects new appends, completes those in flight and persists a checkpoint.
  /// Does nothing to a channel that is open under a higher term. Idempotent.
  ///
  /// @return completes once this node neither serves nor can open the channel under these terms
  CompletableFuture<Done> close(CallContext context, CloseChannel request);

  /// Lists the PChannels that this node currently serves.
  CompletableFuture<OpenChannels> openChannels(CallContext context, FindOpenChannels request);

  /// Appends messages to one VChannel.
  ///
  /// Broadcast copies (rule B-12) and writes with a [WriteHeader] (rule W-12) are deduplicated: a
  /// retry returns the result of the first append.
  ///
  /// An insert or delete above the log's record limit is split, and the whole append then forms one
  /// transaction (rule W-07).
  ///
  /// | error | cause |
  /// | --- | --- |
  /// | `CHANNEL_NOT_AVAILABLE` | this node does not own the channel; retriable |
  /// | `COLLECTION_NOT_FOUND` | the collection does not exist on this channel |
  /// | `COLLECTION_SCHEMA_MISMATCH` | an insert's schema version is not the channel's |
  /// | `INCONSISTENT_REQUERY` | the [Precondition] does not hold; the reason is `WRITE_CONFLICT` |
  /// | `TOO_MANY_REQUESTS` | the sequencer's queue is full |
  /// | `RATE_LIMIT` | backpressure |
  /// | `MEMORY_LIMIT_EXCEEDED` | the append exceeds the memory budget |
  /// | `PARAMETER_TOO_LARGE` | a single row or a DDL message exceeds the log's record limit |
  /// | `IO_FAILED` | the log cannot be written |
  /// | `UNEXPECTED` | the channel has a [WriteReceipt] with the same key |
  /// | `CANCELED` | the write arrived after its writer had settled it |
  ///
  /// @return completes once all messages are durable
  CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request);

  /// Releases the primary keys that a failed [Precondition] locked for a write that will not be
  /// retried. Idempotent.
  CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request);

  /// Returns the receipts that a channel remembers. Fails with `CHANNEL_NOT_AVAILABLE` like
  /// [#append].
  CompletableFuture<Receipts> receipts(CallContext context, FindReceipts request);

  /// Lists the segments of a shard that hold acknowledged rows and may not have been flushed. Any
  /// other segment has been reported to the coordinator or dropped. Fails with
  /// `CHANNEL_NOT_AVAILABLE` like [#append].
  CompletableFuture<UnflushedSegments> unflushedSegments(
      CallContext context, FindUnflushedSegments request);

  /// Evicts the deduplication state of a broadcast that has become a tombstone.
  CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request);

  /// Returns the end of a PChannel's log and its replication checkpoints, after waiting for a
  /// record if the request asks for that. Fails with `CHANNEL_NOT_AVAILABLE` like [#append].
  CompletableFuture<LogState> pollLog(CallContext context, PollLog request);

  /// Reads the replicable messages of a PChannel without waiting. A reader neither slows down
  /// writers nor prevents truncation; see [WalRetention]. Fails with `IO_KEY_NOT_FOUND` if the
  /// position has been truncated.
  CompletableFuture<LogBatch> readLog(CallContext context, ReadLog request);

  /// Appends messages of another cluster in order. After a failure, any prefix of the entries may
  /// have been appended. Fails like [#append], or with `UNEXPECTED` if an entry does not continue
  /// the channel's checkpoint.
  ///
  /// @return completes once all entries are durable
  CompletableFuture<Done> replicate(CallContext context, ReplicateEntries request);

  /// Requests the receipts with these `keys` on `vchannel`.
  record FindReceipts(VChannel vchannel, List<WriteReceipt.Key> keys) {}

  /// The `receipts` that were found.
  record Receipts(List<WriteReceipt> receipts) {}

  /// Requests the unflushed segments of `vchannel`.
  record FindUnflushedSegments(VChannel vchannel) {}

  /// A growing or sealed segment with the number of its `rows` and the time tick of the last one.
  record UnflushedSegment(SegmentId id, PartitionId partitionId, long rows, HybridTs lastTick) {}

  /// The unflushed `segments` of a shard; empty if the shard does not exist.
  record UnflushedSegments(List<UnflushedSegment> segments) {
    public UnflushedSegments {
      segments = List.copyOf(segments);
    }
  }

  /// Waits at most `waitMs` until the log of `pchannel` has a record at or after `from`.
  record PollLog(PChannel pchannel, MessageId from, long waitMs) {}

  /// The confirmed state of a log.
  ///
  /// @param end the position of the last record, or [MessageId#NONE]
  /// @param bytes the sum of [LogEntry#sizeBytes] over all entries ever written
  /// @param checkpoint the progress in the source's log, or null on a primary
  /// @param salvage the checkpoint at the last force promotion, or null
  record LogState(
      MessageId end,
      long bytes,
      @Nullable ReplicateCheckpoint checkpoint,
      @Nullable ReplicateCheckpoint salvage) {}

  /// Reads about `maxBytes` of `pchannel`, starting at the position `from`, or at the oldest record
  /// if that is [MessageId#NONE].
  record ReadLog(PChannel pchannel, MessageId from, int maxBytes) {}

  /// The `entries` of a read, which may be empty, and the position `next` at which to continue.
  record LogBatch(List<LogEntry> entries, MessageId next) {}

  /// A single message, or the messages of a committed transaction.
  ///
  /// @param first the position of the entry's first record
  /// @param last the position of its last record
  /// @param messages at least one message; all have the same VChannel and time tick
  record LogEntry(MessageId first, MessageId last, List<WalMessage> messages) {
    public LogEntry {
      messages = List.copyOf(messages);
    }

    public WalMessage head() {
      return messages.getFirst();
    }

    public HybridTs tick() {
      return head().timeTick();
    }

    /// Returns the size by which replication lag is measured.
    public long sizeBytes() {
      return messages.stream().mapToLong(WalMessage::heapBytes).sum();
    }
  }

  /// Consecutive `entries` of a source's log, whose messages are addressed to `pchannel` and have a
  /// replicate header.
  record ReplicateEntries(PChannel pchannel, List<LogEntry> entries) {
    /// The maximum number of entries per request.
    public static final int MAX_ENTRIES = 1024;

    public ReplicateEntries {
      entries = List.copyOf(entries);
    }
  }

  /// The assignment of `pchannel` to a node under `term`, which fences all lower terms.
  record OpenChannel(PChannel pchannel, long term) {}

  /// Confirms that `pchannel` is served; `lastTick` is its highest time tick.
  record ChannelOpened(PChannel pchannel, HybridTs lastTick) {}

  /// Requests the node's channel assignments.
  ///
  /// @param checkWal whether to fail unless the node can reach the WAL's storage backend
  record FindOpenChannels(boolean checkWal) {
    public static final FindOpenChannels ALL = new FindOpenChannels(/* checkWal= */ false);
  }

  /// The status of a served channel.
  ///
  /// @param channel its assignment
  /// @param lastTick its highest time tick
  /// @param vchannels the number of shards on it
  /// @param appendedBytes the bytes appended since it was opened
  /// @param flushing whether a flush or its checkpoint is running or due
  /// @param damaged whether it rejects writes because a record of its log cannot be read
  record ServedChannel(
      OpenChannel channel,
      HybridTs lastTick,
      int vchannels,
      long appendedBytes,
      boolean flushing,
      boolean damaged) {}

  /// All `channels` that a node serves.
  record OpenChannels(List<ServedChannel> channels) {
    public OpenChannels {
      channels = List.copyOf(channels);
    }
  }

  /// Announces that `pchannel` will be closed for a planned move.
  record PrepareHandover(PChannel pchannel) {}

  /// Revokes the assignments of `pchannel` up to and including `term`.
  record CloseChannel(PChannel pchannel, long term) {}

  /// The optimistic concurrency check of a read-modify-write (rule W-13). If it fails, the append
  /// is rejected and its keys are locked so that a retry under the same [WriteHeader] succeeds.
  ///
  /// @param readTs no key of the append may have been written after this timestamp
  /// @param leaseMs the maximum time for which the keys stay locked
  /// @param retry whether an earlier attempt was rejected, so that other appends may be waiting for
  ///   this one
  record Precondition(HybridTs readTs, long leaseMs, boolean retry) {}

  /// Selects the keys that are locked on `vchannel` for `write`.
  record UnlockKeys(VChannel vchannel, WriteHeader write) {}

  /// A batch of messages to append.
  ///
  /// @param vchannel the channel of all messages
  /// @param messages appended in this order
  /// @param atomic whether the messages form a transaction that becomes visible at its commit's
  ///   time tick, or not at all
  /// @param precondition null for an unconditional append
  record AppendRequest(
      VChannel vchannel,
      List<WalMessage> messages,
      boolean atomic,
      @Nullable Precondition precondition) {
    /// Creates an unconditional append.
    public AppendRequest(VChannel vchannel, List<WalMessage> messages, boolean atomic) {
      this(vchannel, messages, atomic, null);
    }

    public AppendRequest {
      messages = List.copyOf(messages);
    }
  }

  /// The `results` of an append, in request order: one per message, or per part of a message that
  /// was split.
  record AppendResponse(List<AppendResult> results) {}

  /// The result of appending one message.
  ///
  /// @param vchannel the channel that it was appended to
  /// @param id its log position
  /// @param timeTick its time tick or, in a transaction, that of the commit
  /// @param sealed the segments that a ManualFlush sealed
  record AppendResult(VChannel vchannel, MessageId id, HybridTs timeTick, List<SegmentId> sealed) {}

  /// Selects the copies of the broadcast `broadcastId` on `vchannels`.
  record ForgetBroadcast(BroadcastId broadcastId, List<VChannel> vchannels) {}
}
