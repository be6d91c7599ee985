package io.elanus.role.streaming.pchannel;

import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.SegmentAssigner;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.role.streaming.timetick.TickWatermark;
import io.elanus.role.streaming.txn.TxnAssembler;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.TsoService.TimestampRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/// Builds an [AppendBatch] from a range of timestamps. Assigns each message its tick, segment, last
/// confirmed position and transaction id, and applies it to the working state.
///
/// The *working state* is the [ChannelState] including the batches that are not yet durable.
///
/// Confined to the sequencer's event loop.
final class BatchStamper {
  /// Only fills the field of the begin marker: the commit is in the same batch, so nothing can
  /// expire.
  private static final long KEEPALIVE_MS = 10_000;

  private final ChannelState working;
  private final TickWatermark ticks;
  private final SegmentAssigner assigner;
  private final SegmentIdPool ids;
  private final MessageId lastConfirmed;
  private final AppendBatch batch = new AppendBatch();
  private HybridTs next;
  private int ticksLeft;

  BatchStamper(
      ChannelState working,
      TickWatermark ticks,
      SegmentAssigner assigner,
      SegmentIdPool ids,
      MessageId lastConfirmed,
      TimestampRange range) {
    this.working = working;
    this.ticks = ticks;
    this.assigner = assigner;
    this.ids = ids;
    this.lastConfirmed = lastConfirmed;
    this.next = range.first();
    this.ticksLeft = range.count();
  }

  AppendBatch batch() {
    return batch;
  }

  int ticksLeft() {
    return ticksLeft;
  }

  /// Returns an upper bound on the ticks that `append` needs, including segment creation, seals and
  /// transaction markers.
  static int maxTicksFor(PendingAppend append, ChannelState state) {
    int messages = append.request().messages().size();
    ShardState shard = state.shard(append.vchannel());
    int growing = 0;
    for (WalMessage message : append.request().messages()) {
      if (message.body() instanceof Message.FlushesAll) {
        growing = state.shards().stream().mapToInt(other -> other.growing().size()).sum();
      }
      boolean seals =
          message.body() instanceof Message.ManualFlush
              || message.body() instanceof Message.AlterCollection
              || message.body() instanceof Message.DropCollection;
      growing = seals && shard != null ? shard.growing().size() : growing;
    }
    // Per message: itself, a CreateSegment and a Flush. Per append: begin, commit and one spare.
    return 3 * messages + 3 + growing + reservedTicks(append);
  }

  private static int reservedTicks(PendingAppend append) {
    return append.first().body() instanceof Message.CommitImport
        ? Message.CommitImport.RESERVED_TICKS
        : 0;
  }

  int segmentsFor(PendingAppend append) {
    ShardState shard = working.shard(append.vchannel());
    return shard == null ? 0 : assigner.countNewSegments(shard, append.bodies());
  }

  /// Stamps a validated append.
  void stamp(PendingAppend append) {
    next = next.plus(reservedTicks(append));
    ticksLeft -= reservedTicks(append);
    if (append.first().header().replicate() != null) {
      // If this batch failed while a later one succeeded, the replicated log would have a gap.
      batch.markBarrier();
    }
    ShardState shard =
        append.vchannel().isControlChannel() ? null : working.shard(append.vchannel());
    if (shard == null) {
      if (append.bodies().stream().anyMatch(body -> body instanceof Message.FlushesAll)) {
        for (ShardState other : List.copyOf(working.shards())) {
          stampSystemMessages(other.vchannel(), assigner.sealAll(other));
        }
      }
      stampMessages(append, append.bodies());
      return;
    }
    if (append.isTxn() || isData(append)) {
      SegmentAssigner.Assigned assigned = assigner.assign(shard, append.bodies(), ids::take);
      stampSystemMessages(append.vchannel(), assigned.creates());
      stampMessages(append, assigned.bodies());
      stampSystemMessages(append.vchannel(), assigner.sealFull(shard, assigned.bodies()));
      return;
    }
    List<Message> bodies = new ArrayList<>();
    for (Message body : append.bodies()) {
      bodies.add(sealFirst(append.vchannel(), shard, body));
    }
    stampMessages(append, bodies);
  }

  private static boolean isData(PendingAppend append) {
    return append.bodies().stream()
        .allMatch(body -> body instanceof Message.Insert || body instanceof Message.Delete);
  }

  /// Seals the shard's growing segments if `body` is a ManualFlush, a schema change or a drop that
  /// retains them. Returns the body to write, which for a ManualFlush lists those segments.
  private Message sealFirst(VChannel vchannel, ShardState shard, Message body) {
    if (body instanceof Message.ManualFlush flush) {
      Message.ManualFlush filled =
          new Message.ManualFlush(flush.collectionId(), SegmentAssigner.nonEmptySegmentIds(shard));
      stampSystemMessages(vchannel, assigner.sealAll(shard));
      return filled;
    }
    // Each growing segment retains the schema that it began with, so their variety is bounded too.
    if (body instanceof Message.AlterCollection alter
        && (alter.schemaChanged() || shard.growsUnderSeveralVersions())) {
      stampSystemMessages(vchannel, assigner.sealAll(shard));
    }
    if (body instanceof Message.DropCollection drop && drop.retains()) {
      stampSystemMessages(vchannel, assigner.sealAll(shard));
    }
    return body;
  }

  /// Stamps CreateSegment or Flush messages that the sequencer generates.
  void stampSystemMessages(VChannel vchannel, List<Message> bodies) {
    for (Message body : bodies) {
      int index = batch.size();
      HybridTs tick = nextTick();
      add(new WalMessage(MessageHeader.of(vchannel).stamped(tick, lastConfirmed), body));
      batch.addUnit(index, index + 1, /* txn= */ false);
      batch.markBarrier();
      working.apply(WalUnit.of(batch.records().get(index), MessageId.NONE));
    }
  }

  /// Stamps the caller's messages, with `bodies[i]` replacing the body of message `i`. Log
  /// positions are not known yet, so the working state receives [MessageId#NONE].
  private void stampMessages(PendingAppend append, List<Message> bodies) {
    if (append.isTxn()) {
      stampTxn(append, bodies);
      return;
    }
    int from = batch.size();
    List<WalMessage> messages = append.request().messages();
    for (int i = 0; i < bodies.size(); i++) {
      WalMessage original = messages.get(i);
      MessageHeader header = original.header().stamped(nextTick(), lastConfirmed);
      WalMessage message = original.withBody(bodies.get(i)).withHeader(header);
      int index = batch.size();
      add(message);
      batch.addUnit(index, index + 1, /* txn= */ false);
      switch (message.scope()) {
        case VCHANNEL -> batch.markExclusive(message.vchannel());
        case PCHANNEL -> batch.markExclusive();
        case NONE, SHARED -> {}
      }
      working.apply(WalUnit.of(message, MessageId.NONE));
    }
    batch.addCaller(append, from, batch.size(), batch.lastTick());
  }

  /// Stamps the messages between begin and commit markers. The begin marker's unique time tick
  /// serves as the transaction id.
  private void stampTxn(PendingAppend append, List<Message> bodies) {
    int begin = batch.size();
    HybridTs beginTick = nextTick();
    long txnId = beginTick.value();
    MessageHeader plain = MessageHeader.of(append.vchannel());
    add(
        new WalMessage(
            plain.stamped(beginTick, lastConfirmed).inTxn(txnId),
            new Message.BeginTxn(KEEPALIVE_MS)));
    List<WalMessage> messages = append.request().messages();
    for (int i = 0; i < bodies.size(); i++) {
      MessageHeader header = messages.get(i).header().stamped(nextTick(), lastConfirmed);
      add(new WalMessage(header.inTxn(txnId), bodies.get(i)));
    }
    int commit = batch.size();
    HybridTs commitTick = nextTick();
    add(
        new WalMessage(
            plain.stamped(commitTick, lastConfirmed).inTxn(txnId),
            new Message.CommitTxn(bodies.size())));
    batch.addUnit(begin, commit + 1, /* txn= */ true);
    List<WalMessage> stamped = batch.records().subList(begin + 1, commit);
    working.apply(
        TxnAssembler.unit(
            stamped,
            Collections.nCopies(stamped.size(), MessageId.NONE),
            commitTick,
            MessageId.NONE,
            MessageId.NONE));
    batch.addCaller(append, begin + 1, commit, commitTick);
  }

  private HybridTs nextTick() {
    Invariant.check(ticksLeft > 0, "batch exhausted its timestamp range");
    HybridTs tick = next;
    ticks.allocate(tick);
    next = tick.plus(1);
    ticksLeft--;
    return tick;
  }

  private void add(WalMessage message) {
    ByteWriter out = new ByteWriter(Math.toIntExact(MessageCodec.maxEncodedBytes(message)));
    MessageCodec.encode(message, out);
    // The original rows may be views of a much larger request, which the tail must not retain.
    WalMessage retained =
        message.body() instanceof Message.Insert
            ? message.withBody(MessageCodec.decode(out.buffer(), 0, out.size()).body())
            : message;
    batch.addRecord(retained, ByteBuffer.wrap(out.buffer(), 0, out.size()));
  }
}
