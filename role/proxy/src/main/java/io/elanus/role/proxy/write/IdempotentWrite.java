package io.elanus.role.proxy.write;

import io.elanus.base.error.DbException;
import io.elanus.base.id.VChannel;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.service.StreamingService;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The receipts of a write with an idempotency key (rule W-17). Each shard stores one with its part
/// and rejects a second, so a retry completes what is missing.
///
/// In a collection with several shards, the write first *claims* its key on the shard that the key
/// selects. The claim fixes the payload and the generated ids, and thereby the part of every shard.
///
/// Thread-safe.
final class IdempotentWrite {
  private final WriteKey key;
  private final CachedCollection collection;
  private final List<VChannel> shards;
  private @Nullable CompletableFuture<?> claim;
  private long storedFirstId;

  IdempotentWrite(WriteKey key, CachedCollection collection) {
    this.key = key;
    this.collection = collection;
    this.shards = collection.meta().vchannels();
  }

  /// Returns the state of a further write of the same request.
  IdempotentWrite next() {
    return new IdempotentWrite(key.next(), collection);
  }

  List<VChannel> shards() {
    return shards;
  }

  /// Returns the request for the receipts that `shard` may have.
  StreamingService.FindReceipts lookupOn(VChannel shard) {
    return new StreamingService.FindReceipts(
        shard, List.of(key.hash(), key.ofShard(shards.indexOf(shard))));
  }

  /// Adds a receipt of `shard` to `progress`, and returns whether it was unknown.
  ///
  /// @throws DbException PARAMETER_INVALID if it belongs to another payload or to other generated
  ///   ids
  synchronized boolean recover(VChannel shard, WriteReceipt receipt, WriteProgress progress) {
    if (receipt.digest() != key.digest()) {
      throw DbException.invalid(
          "the idempotency key was used for a different request, or before a schema change;"
              + " that write may have been applied, so use a new key only for a new write");
    }
    if (storedFirstId != 0 && storedFirstId != receipt.firstId()) {
      throw DbException.invalid(
          "the idempotency key has expired on some shards; read the rows before retrying with a new key");
    }
    storedFirstId = receipt.firstId();
    if (!receipt.key().equals(key.hash())) {
      return progress.commit(
          shard,
          receipt.tick(),
          new WriteProgress.Outcome(receipt.deleted(), BitSet.valueOf(receipt.skipped())));
    }
    boolean isUnknown = claim == null || claim.isCompletedExceptionally();
    claim = CompletableFuture.completedFuture(null);
    return isUnknown;
  }

  /// Returns the first id that an earlier request has generated, or 0.
  synchronized long storedFirstId() {
    return storedFirstId;
  }

  /// Claims the key with `append`, unless that is done, in progress or unnecessary.
  synchronized CompletableFuture<?> claim(
      long firstId, Function<StreamingService.AppendRequest, CompletableFuture<?>> append) {
    if (claim == null) {
      VChannel home = shards.get(Math.floorMod(key.hash().high(), shards.size()));
      MessageHeader header = MessageHeader.of(home);
      claim =
          shards.size() == 1
              ? CompletableFuture.completedFuture(null)
              : append.apply(
                  new StreamingService.AppendRequest(
                      home,
                      withReceipt(
                          header,
                          List.of(),
                          WriteProgress.Outcome.COMPLETE.toReceipt(
                              key.hash(), key.digest(), firstId)),
                      /* atomic= */ false));
    }
    return claim;
  }

  /// Returns the messages of a shard's part with its receipt.
  List<WalMessage> messagesOf(
      MessageHeader header, List<Message> bodies, WriteProgress.Outcome outcome, long firstId) {
    return withReceipt(
        header,
        bodies,
        outcome.toReceipt(key.ofShard(shards.indexOf(header.vchannel())), key.digest(), firstId));
  }

  /// If there is nothing to write, a delete without keys carries the receipt.
  private List<WalMessage> withReceipt(
      MessageHeader header, List<Message> bodies, WriteReceipt receipt) {
    Message first =
        bodies.isEmpty()
            ? new Message.Delete(
                collection.id(), Message.Delete.ALL_PARTITIONS, WriteSteps.noKeys(collection))
            : bodies.getFirst();
    return Stream.concat(
            Stream.of(
                new WalMessage(header.withReceipt(receipt).withIdempotencyUser(key.user()), first)),
            bodies.stream().skip(1).map(body -> new WalMessage(header, body)))
        .toList();
  }
}
