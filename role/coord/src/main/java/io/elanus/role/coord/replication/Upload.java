package io.elanus.role.coord.replication;

import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.VerifyUpload;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Uploaded;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;

/// The transport from an object store to the [ObjectAssembler] of another cluster.
///
/// @param verifier verifies the originals in `source`
/// @param epoch the link or restore that the receiver expects
public record Upload(ObjectStore source, ObjectVerifier verifier, long epoch, Sender sender)
    implements FileCopy.Transport {
  private static final int PARALLEL_PARTS = 4;

  /// How much faster than the slowest network the receiver's store is assumed to be.
  private static final int STORE_SPEEDUP = 100;

  /// Performs the steps of an upload, all of which are idempotent.
  public interface Sender {
    /// Runs a task that blocks on the source.
    <T> CompletableFuture<T> read(Supplier<T> task);

    /// Sends a request that takes as long as a transfer of `bytes`.
    CompletableFuture<ReplicationResponse> send(ReplicationRequest request, long bytes);
  }

  @Override
  public CompletableFuture<Boolean> isIntact(FileCopy copy) {
    return sender
        .send(new VerifyUpload(epoch, copy.to()), copy.sizeBytes() / STORE_SPEEDUP)
        .thenApply(response -> ((Uploaded) response).intact());
  }

  @Override
  public CompletableFuture<List<String>> listOriginal(FileCopy copy) {
    return sender.read(() -> copy.verifyOriginal(source, verifier));
  }

  @Override
  public CompletableFuture<?> transfer(String from, String to) {
    return sender
        .read(() -> new ObjectStat(from, source.sizeOrFail(from)))
        .thenCompose(object -> upload(object, to));
  }

  private CompletableFuture<?> upload(ObjectStat object, String to) {
    int last = PutObject.partCount(object.sizeBytes()) - 1;
    return Futures.forEach(
            IntStream.range(0, last).boxed().gather(Gatherers.windowFixed(PARALLEL_PARTS)).toList(),
            parts -> Futures.allOf(parts, part -> uploadPart(object, to, part)))
        .thenCompose(_ -> uploadPart(object, to, last));
  }

  private CompletableFuture<?> uploadPart(ObjectStat object, String to, int part) {
    long size = object.sizeBytes();
    long offset = (long) part * PutObject.PART_BYTES;
    int length = (int) Math.min(PutObject.PART_BYTES, size - offset);
    // Parts share the connection, and the last one waits while the receiver joins them.
    long work =
        (long) PARALLEL_PARTS * length + (offset + length == size ? offset / STORE_SPEEDUP : 0);
    return sender
        .read(() -> length == 0 ? new byte[0] : source.getRange(object.key(), offset, length))
        .thenCompose(data -> sender.send(new PutObject(epoch, to, size, part, data), work));
  }
}
