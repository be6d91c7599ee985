package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.FormatErrors;
import io.elanus.engine.segment.format.SegmentFormat;
import io.elanus.engine.segment.format.SegmentObjects;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.segment.ObjectPaths;
import java.util.Comparator;
import java.util.concurrent.CompletableFuture;

/// Rejects the stores of a cluster, with OPERATION_UNSUPPORTED, if this process cannot read their
/// formats. It writes nothing.
public final class FormatCheck {
  /// Bounds the requests to the object store. A segment that the sample misses fails to load.
  private static final int SAMPLED_SEGMENTS = 100;

  private FormatCheck() {}

  /// Returns the cluster version, and fails if it is too old or exceeds `maxVersion`.
  public static CompletableFuture<Integer> verifyVersion(MetaStore meta, int maxVersion) {
    return meta.get(IdentityRecord.KEY)
        .thenApply(entry -> IdentityRecord.of(entry).requireSupported(maxVersion).version());
  }

  /// Fails for metadata that predates identities. A coordinator stores one before its first term.
  public static CompletableFuture<Void> verifyHasIdentity(MetaStore meta) {
    return meta.get(FencedStore.TERM_KEY)
        .thenCompose(term ->
            meta.get(IdentityRecord.KEY)
                .thenAccept(identity -> {
                  if (term.isPresent() && identity.isEmpty()) {
                    throw FormatErrors.tooOld(
                        "the metadata is in a format without a store identity");
                  }
                }));
  }

  /// Checks the oldest segments, because raising the version to
  /// [io.elanus.wire.meta.ClusterVersion#INITIAL] did not rewrite those of earlier formats. Blocks.
  public static void verifySegments(ObjectStore objects) {
    objects.list(ObjectPaths.SEGMENTS).stream()
        .map(ObjectStat::key)
        .filter(key -> key.matches("segments/(\\d+/){2}[^/]+/" + SegmentFormat.MANIFEST))
        // Segment ids ascend, and all have the same number of digits.
        .sorted(Comparator.comparing(key -> key.split("/", -1)[3]))
        .limit(SAMPLED_SEGMENTS)
        .forEach(key -> SegmentObjects.requireSupported(key, readOrEmpty(objects, key)));
  }

  /// Garbage collection may have deleted the object, and damage is reported by its readers.
  private static byte[] readOrEmpty(ObjectStore objects, String key) {
    try {
      return objects.get(key);
    } catch (DbException e) {
      return new byte[0];
    }
  }
}
