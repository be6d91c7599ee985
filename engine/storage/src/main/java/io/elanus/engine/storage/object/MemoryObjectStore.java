package io.elanus.engine.storage.object;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A heap-based [ObjectStore] for tests and disposable databases.
///
/// Thread-safe: guarded by `lock`.
public final class MemoryObjectStore implements ObjectStore {
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeMap<String, byte[]> objects = new TreeMap<>();

  @Override
  public void put(String key, ByteBuffer content) {
    store(key, bytesOf(content), /* replace= */ true);
  }

  @Override
  public void put(String key, ObjectWriter writer) {
    ObjectKeys.validate(key);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (WritableByteChannel out = Channels.newChannel(bytes)) {
      writer.writeTo(out);
    } catch (IOException e) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "writing object " + key).causedBy(e);
    }
    store(key, bytes.toByteArray(), /* replace= */ true);
  }

  @Override
  public boolean putIfAbsent(String key, ByteBuffer content) {
    return store(key, bytesOf(content), /* replace= */ false);
  }

  private static byte[] bytesOf(ByteBuffer content) {
    byte[] bytes = new byte[content.remaining()];
    content.duplicate().get(bytes);
    return bytes;
  }

  private boolean store(String key, byte[] content, boolean replace) {
    ObjectKeys.validate(key);
    synchronized (lock) {
      if (!replace && objects.containsKey(key)) {
        return false;
      }
      String below = objects.ceilingKey(key + "/");
      boolean isDirectory = below != null && below.startsWith(key + "/");
      if (isDirectory || hasObjectAncestor(key)) {
        throw ObjectKeys.directoryConflict(key);
      }
      objects.put(key, content);
      return true;
    }
  }

  @GuardedBy("lock")
  private boolean hasObjectAncestor(String key) {
    for (int slash = key.indexOf('/'); slash > 0; slash = key.indexOf('/', slash + 1)) {
      if (objects.containsKey(key.substring(0, slash))) {
        return true;
      }
    }
    return false;
  }

  private byte[] find(String key) {
    ObjectKeys.validate(key);
    byte[] found;
    synchronized (lock) {
      found = objects.get(key);
    }
    if (found == null) {
      throw ObjectKeys.notFound(key);
    }
    return found;
  }

  @Override
  public byte[] get(String key) {
    return find(key).clone();
  }

  @Override
  public void readInto(String key, long offset, MemorySegment target) {
    byte[] found = find(key);
    long length = target.byteSize();
    if (offset < 0 || offset > found.length - length) {
      throw ObjectKeys.beyondEnd(key, offset, length, found.length);
    }
    MemorySegment.copy(MemorySegment.ofArray(found), offset, target, 0, length);
  }

  @Override
  public MemorySegment map(String key, Arena arena) {
    byte[] found = find(key);
    MemorySegment copy = arena.allocate(found.length, /* byteAlignment= */ 64);
    copy.copyFrom(MemorySegment.ofArray(found));
    return copy.asReadOnly();
  }

  @Override
  public List<ObjectStat> list(String prefix) {
    ObjectKeys.validatePrefix(prefix);
    List<ObjectStat> found = new ArrayList<>();
    synchronized (lock) {
      for (Map.Entry<String, byte[]> object : objects.tailMap(prefix).entrySet()) {
        if (!object.getKey().startsWith(prefix)) {
          break;
        }
        found.add(new ObjectStat(object.getKey(), object.getValue().length));
      }
    }
    return found;
  }

  @Override
  public boolean delete(String key) {
    ObjectKeys.validate(key);
    synchronized (lock) {
      return objects.remove(key) != null;
    }
  }

  @Override
  public OptionalLong size(String key) {
    ObjectKeys.validate(key);
    synchronized (lock) {
      byte @Nullable [] found = objects.get(key);
      return found == null ? OptionalLong.empty() : OptionalLong.of(found.length);
    }
  }

  @Override
  public void close() {}
}
