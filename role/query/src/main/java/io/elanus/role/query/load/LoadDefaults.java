package io.elanus.role.query.load;

import io.elanus.base.config.Key;
import io.elanus.wire.meta.LoadMode;
import io.elanus.wire.meta.WarmupPolicy;
import java.util.List;
import java.util.Objects;

/// A node's default mmap and warm-up settings, which apply unless the collection overrides them.
public record LoadDefaults(Mapped mapped, Warmups warmups) {
  private static final String AUTO = "auto";

  /// A file of this size takes about one disk access, so warming it up costs no more than its first
  /// use would.
  private static final long MAX_AUTO_WARMUP_BYTES = 1 << 20;

  /// Selects, per kind of data, whether files are memory-mapped or copied into memory.
  public record Mapped(
      @Key(
              value = "queryNode.mmap.scalarField",
              defaultValue = "true",
              doc = "Whether scalar fields are memory-mapped instead of copied into memory.")
          boolean scalarField,
      @Key(
              value = "queryNode.mmap.scalarIndex",
              defaultValue = "true",
              doc = "Whether scalar indexes are memory-mapped instead of copied into memory.")
          boolean scalarIndex,
      @Key(
              value = "queryNode.mmap.vectorField",
              defaultValue = "true",
              doc = "Whether vector fields are memory-mapped instead of copied into memory.")
          boolean vectorField,
      @Key(
              value = "queryNode.mmap.vectorIndex",
              defaultValue = "true",
              doc =
                  "Whether vector indexes are memory-mapped instead of copied into memory."
                      + " DISKANN is always mapped.")
          boolean vectorIndex) {}

  /// The warm-up policies, which determine when mapped files are first read.
  public record Warmups(
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.scalarField",
              defaultValue = AUTO,
              doc =
                  "Warm-up policy of mapped scalar fields: sync (during the load), async (in"
                      + " the background), disable (on first use) or auto (sync for files of up to"
                      + " 1 MiB, otherwise disable).")
          String scalarField,
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.scalarIndex",
              defaultValue = "sync",
              doc = "Warm-up policy of mapped scalar indexes: sync, async or disable.")
          String scalarIndex,
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.vectorField",
              defaultValue = AUTO,
              doc =
                  "Warm-up policy of mapped vector fields: sync, async, disable or auto. Opening an"
                      + " HNSW or MinHash index also warms up its field.")
          String vectorField,
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.vectorIndex",
              defaultValue = AUTO,
              doc =
                  "Warm-up policy of mapped vector indexes: sync, async, disable or auto. With auto, an"
                      + " index is opened during the load, but if it exceeds 1 MiB, its inverted lists"
                      + " are read on first use.")
          String vectorIndex) {
    public Warmups {
      List.of(scalarField, vectorField, vectorIndex)
          .forEach(policy -> policyOf(policy, /* sizeBytes= */ 0));
      WarmupPolicy _ = WarmupPolicy.of(scalarIndex);
    }
  }

  /// The kinds of data that have separate settings.
  enum DataKind {
    SCALAR_FIELD,
    SCALAR_INDEX,
    VECTOR_FIELD,
    VECTOR_INDEX
  }

  /// The effective load mode of a file. Unmapped files always have synchronous warm-up.
  record FileMode(boolean isMapped, WarmupPolicy warmup) {}

  /// Returns the mode of a file whose size is not known, as if it were small.
  FileMode resolve(DataKind kind, LoadMode requested) {
    return resolve(kind, requested, /* sizeBytes= */ 0);
  }

  /// Returns the mode of a file whose warm-up can depend on its size.
  FileMode resolve(DataKind kind, LoadMode requested, long sizeBytes) {
    LoadMode mode = requested.or(of(kind, sizeBytes));
    boolean isMapped = Objects.requireNonNull(mode.isMapped());
    return new FileMode(
        isMapped, isMapped ? Objects.requireNonNull(mode.warmup()) : WarmupPolicy.SYNC);
  }

  private LoadMode of(DataKind kind, long sizeBytes) {
    return switch (kind) {
      case SCALAR_FIELD ->
          new LoadMode(mapped.scalarField, policyOf(warmups.scalarField, sizeBytes));
      case SCALAR_INDEX -> new LoadMode(mapped.scalarIndex, WarmupPolicy.of(warmups.scalarIndex));
      case VECTOR_FIELD ->
          new LoadMode(mapped.vectorField, policyOf(warmups.vectorField, sizeBytes));
      case VECTOR_INDEX ->
          new LoadMode(mapped.vectorIndex, policyOf(warmups.vectorIndex, sizeBytes));
    };
  }

  private static WarmupPolicy policyOf(String setting, long sizeBytes) {
    if (!setting.equals(AUTO)) {
      return WarmupPolicy.of(setting);
    }
    return sizeBytes <= MAX_AUTO_WARMUP_BYTES ? WarmupPolicy.SYNC : WarmupPolicy.DISABLE;
  }
}
