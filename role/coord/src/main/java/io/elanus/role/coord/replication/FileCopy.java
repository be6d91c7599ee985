package io.elanus.role.coord.replication;

import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The copy of a segment, delta log or file resource. Backups, restores, snapshot exports and
/// replication all copy with [#run], so no copy counts before its checksums were verified at its
/// destination (rule S-01).
///
/// @param from the path of the original
/// @param to the path of the copy
/// @param sizeBytes an estimate, for progress reports and timeouts
/// @param summary what the metadata says of the content; null for a file resource
public record FileCopy(
    Format format, String from, String to, long sizeBytes, @Nullable ContentSummary summary) {
  /// Moves objects between two places. A blocking transport returns completed futures.
  public interface Transport {
    /// Returns whether the destination has a complete copy whose checksums match.
    CompletableFuture<Boolean> isIntact(FileCopy copy);

    /// Returns the keys of the original's objects. May fail if the original is damaged.
    CompletableFuture<List<String>> listOriginal(FileCopy copy);

    /// Stores the source's object `from` as `to`.
    CompletableFuture<?> transfer(String from, String to);
  }

  /// Describes a segment, with its own path as the destination. So do the other factories.
  public static FileCopy of(SegmentMeta segment) {
    SegmentStats stats = segment.stats();
    return new FileCopy(
        Format.SEGMENT, segment.path(), segment.path(), stats.sizeBytes(), stats.summary());
  }

  public static FileCopy of(DeltaLogMeta delta) {
    return new FileCopy(
        Format.DELTA_LOG, delta.path(), delta.path(), 24L * delta.entries(), delta.summary());
  }

  public static FileCopy ofResource(String path) {
    return new FileCopy(Format.FILE_RESOURCE, path, path, /* sizeBytes= */ 0, /* summary= */ null);
  }

  public static List<FileCopy> allOf(List<SegmentMeta> segments, List<DeltaLogMeta> deltas) {
    return Stream.concat(segments.stream().map(FileCopy::of), deltas.stream().map(FileCopy::of))
        .toList();
  }

  public FileCopy between(String original, String copy) {
    return new FileCopy(format, original, copy, sizeBytes, summary);
  }

  /// Copies the file unless the destination has an intact copy, which makes copies incremental and
  /// resumable. Fails with IO_FAILED if the new copy is not intact.
  public CompletableFuture<Void> run(Transport transport) {
    return transport
        .isIntact(this)
        .thenCompose(exists -> exists ? Futures.done() : transferAndVerify(transport));
  }

  private CompletableFuture<Void> transferAndVerify(Transport transport) {
    return transfer(transport)
        .thenCompose(_ -> transport.isIntact(this))
        .thenAccept(isIntact -> {
          if (!isIntact) {
            throw DbException.withExactMessage(
                ErrorCode.IO_FAILED,
                "the copy of %s is corrupt or incomplete; run 'elanus verify' to check the original"
                    .formatted(from));
          }
        });
  }

  CompletableFuture<Void> transfer(Transport transport) {
    return transport
        .listOriginal(this)
        .thenCompose(keys ->
            Futures.forEach(
                keys, key -> transport.transfer(key, to + key.substring(from.length()))));
  }

  /// Like [#run] for a blocking transport, whose exceptions it throws.
  public void runBlocking(Transport transport) {
    await(run(transport));
  }

  /// Waits for a step of a blocking transport, and throws its exception.
  public static void await(CompletableFuture<?> step) {
    try {
      step.join();
    } catch (CompletionException e) {
      throw Futures.unwrap(e) instanceof RuntimeException cause ? cause : e;
    }
  }

  /// Verifies the original in `store`, and returns the keys of its objects. Blocks.
  List<String> verifyOriginal(ObjectStore store, ObjectVerifier verifier) {
    verifier.verify(format, from, summary);
    List<String> keys = ObjectAssembler.list(store, format, from);
    if (keys.isEmpty()) {
      throw ObjectKeys.notFound(from);
    }
    return keys;
  }

  /// The blocking transport within one store. It fails with [damage][ObjectVerifier#isDamage] only
  /// if the original is damaged.
  public record Within(ObjectStore store, ObjectVerifier verifier) implements Transport {
    @Override
    public CompletableFuture<Boolean> isIntact(FileCopy copy) {
      return CompletableFuture.completedFuture(
          !copy.format.list(store, copy.to).isEmpty()
              && verifier.isIntact(copy.format, copy.to, copy.summary));
    }

    @Override
    public CompletableFuture<List<String>> listOriginal(FileCopy copy) {
      return CompletableFuture.completedFuture(copy.verifyOriginal(store, verifier));
    }

    @Override
    public CompletableFuture<?> transfer(String from, String to) {
      store.put(to, ObjectWriter.copyOf(store, new ObjectStat(from, store.sizeOrFail(from))));
      return Futures.done();
    }
  }
}
