package io.elanus.role.query.load;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import io.elanus.wire.meta.LoadMode;
import io.elanus.wire.meta.WarmupPolicy;
import java.util.List;
import java.util.Objects;

/// How a node loads data whose collection doesn't say it, and with that the one decision of how a
/// file is loaded.
///
/// Immutable.
public record LoadDefaults(Mapped mapped, Warmups warmups) {
  public static final List<Class<? extends Record>> RECORDS = List.of(Mapped.class, Warmups.class);

  /// Whether files are mapped from the disk, or held in memory.
  public record Mapped(
      @Key(
              value = "queryNode.mmap.scalarField",
              defaultValue = "true",
              doc =
                  "Whether scalar fields are mapped from the disk when loaded, or held in memory.")
          boolean scalarField,
      @Key(
              value = "queryNode.mmap.scalarIndex",
              defaultValue = "true",
              doc = "The same for scalar indexes.")
          boolean scalarIndex,
      @Key(
              value = "queryNode.mmap.vectorField",
              defaultValue = "true",
              doc = "The same for vector fields.")
          boolean vectorField,
      @Key(
              value = "queryNode.mmap.vectorIndex",
              defaultValue = "true",
              doc = "The same for vector indexes; DISKANN is always mapped.")
          boolean vectorIndex) {}

  /// When mapped files are read.
  public record Warmups(
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.scalarField",
              defaultValue = "sync",
              doc =
                  "When mapped scalar fields are read: sync (by the load), async (in the background after it) or disable (by their first use).")
          String scalarField,
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.scalarIndex",
              defaultValue = "sync",
              doc = "The same for scalar indexes.")
          String scalarIndex,
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.vectorField",
              defaultValue = "sync",
              doc = "The same for vector fields; an index reads the field with it.")
          String vectorField,
      @Key(
              value = "queryNode.segcore.tieredStorage.warmup.vectorIndex",
              defaultValue = "sync",
              doc = "The same for vector indexes.")
          String vectorIndex) {
    public Warmups {
      List.of(scalarField, scalarIndex, vectorField, vectorIndex).forEach(WarmupPolicy::of);
    }
  }

  /// What is loaded.
  enum DataKind {
    SCALAR_FIELD,
    SCALAR_INDEX,
    VECTOR_FIELD,
    VECTOR_INDEX
  }

  /// How a file is loaded. What is held in memory has been read with that.
  record FileMode(boolean isMapped, WarmupPolicy warmup) {}

  public static LoadDefaults bind(Settings settings) {
    return new LoadDefaults(
        ConfigBinder.bind(Mapped.class, settings), ConfigBinder.bind(Warmups.class, settings));
  }

  FileMode resolve(DataKind kind, LoadMode requested) {
    LoadMode mode = requested.or(of(kind));
    boolean isMapped = Objects.requireNonNull(mode.isMapped());
    return new FileMode(
        isMapped, isMapped ? Objects.requireNonNull(mode.warmup()) : WarmupPolicy.SYNC);
  }

  private LoadMode of(DataKind kind) {
    return switch (kind) {
      case SCALAR_FIELD -> mode(mapped.scalarField, warmups.scalarField);
      case SCALAR_INDEX -> mode(mapped.scalarIndex, warmups.scalarIndex);
      case VECTOR_FIELD -> mode(mapped.vectorField, warmups.vectorField);
      case VECTOR_INDEX -> mode(mapped.vectorIndex, warmups.vectorIndex);
    };
  }

  private static LoadMode mode(boolean isMapped, String warmup) {
    return new LoadMode(isMapped, WarmupPolicy.of(warmup));
  }
}
