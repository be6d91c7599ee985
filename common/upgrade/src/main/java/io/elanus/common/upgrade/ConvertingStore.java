package io.elanus.common.upgrade;

import io.elanus.base.error.DbException;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectWriter;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/// A view of a backup repository in which the segments of cluster versions 1 to 4 have the current
/// format. Their objects are not changed, so the build that wrote a backup can still restore it,
/// and later backups share its files. Everything else passes through.
///
/// Thread-safe.
public final class ConvertingStore implements ObjectStore {
  private final ObjectStore store;

  /// Readers take one segment at a time, in many ranges.
  private volatile @Nullable Lookup last;

  /// @param segment null if `path` holds no intact segment of an old format
  private record Lookup(String path, @Nullable OldSegment segment) {}

  /// Creates a view whose [#close] closes `store`.
  public ConvertingStore(ObjectStore store) {
    this.store = store;
  }

  private @Nullable OldSegment segmentAt(String path) {
    Lookup lookup = last;
    if (lookup == null || !lookup.path.equals(path)) {
      lookup = new Lookup(path, readIfIntact(path));
      last = lookup;
    }
    return lookup.segment;
  }

  /// A damaged segment is shown as it is stored, so that its reader reports it.
  private @Nullable OldSegment readIfIntact(String path) {
    try {
      return OldSegment.read(store, path);
    } catch (DbException e) {
      if (ObjectVerifier.isDamage(e)) {
        return null;
      }
      throw e;
    }
  }

  /// Returns the segment whose conversion changes the object `key`, if there is one.
  private @Nullable OldSegment converterOf(String key) {
    boolean isManifest = key.endsWith(OldSegment.MANIFEST);
    if (!isManifest && !key.endsWith(OldSegment.COMPOUND)) {
      return null;
    }
    OldSegment segment = segmentAt(key.substring(0, key.lastIndexOf('/')));
    return segment == null || (!isManifest && segment.keepsCompound()) ? null : segment;
  }

  @Override
  public OptionalLong size(String key) {
    OldSegment segment = converterOf(key);
    if (segment == null) {
      return store.size(key);
    }
    return OptionalLong.of(
        key.endsWith(OldSegment.MANIFEST) ? segment.manifest().length : segment.compoundBytes());
  }

  @Override
  public void readInto(String key, long offset, MemorySegment target) {
    OldSegment segment = converterOf(key);
    if (segment == null) {
      store.readInto(key, offset, target);
    } else if (key.endsWith(OldSegment.MANIFEST)) {
      target.copyFrom(MemorySegment.ofArray(segment.manifest()).asSlice(offset, target.byteSize()));
    } else {
      segment.readCompound(offset, target);
    }
  }

  @Override
  public byte[] get(String key) {
    return converterOf(key) == null
        ? store.get(key)
        : getRange(key, 0, Math.toIntExact(sizeOrFail(key)));
  }

  @Override
  public MemorySegment map(String key, Arena arena) {
    if (converterOf(key) == null) {
      return store.map(key, arena);
    }
    MemorySegment content = arena.allocate(sizeOrFail(key), /* byteAlignment= */ 64);
    readInto(key, 0, content);
    return content.asReadOnly();
  }

  /// Only the listing of one segment's directory is converted. Any other shows the stored objects,
  /// which are the ones that a pruning must delete.
  @Override
  public List<ObjectStat> list(String prefix) {
    List<ObjectStat> stored = store.list(prefix);
    String path = prefix.replaceFirst("/$", "");
    String manifest = path + OldSegment.MANIFEST;
    String compound = path + OldSegment.COMPOUND;
    boolean isSegment = stored.stream().anyMatch(object -> object.key().equals(manifest));
    return isSegment && converterOf(compound) != null
        ? List.of(
            new ObjectStat(compound, sizeOrFail(compound)),
            new ObjectStat(manifest, sizeOrFail(manifest)))
        : stored;
  }

  @Override
  public void put(String key, ByteBuffer content) {
    store.put(key, content);
    last = null;
  }

  @Override
  public void put(String key, ObjectWriter writer) {
    store.put(key, writer);
    last = null;
  }

  @Override
  public boolean putIfAbsent(String key, ByteBuffer content) {
    boolean isCreated = store.putIfAbsent(key, content);
    last = null;
    return isCreated;
  }

  @Override
  public boolean delete(String key) {
    boolean existed = store.delete(key);
    last = null;
    return existed;
  }

  @Override
  public void close() {
    store.close();
  }
}
