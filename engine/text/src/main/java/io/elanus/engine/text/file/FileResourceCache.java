package io.elanus.engine.text.file;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.work.WorkScope;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Caches the filters and tokenizers built from file resources. An entry is loaded on first use,
/// shared by all analyzers with equal parameters, and evicted by size or under memory pressure.
///
/// The cache is static because analyzers are built wherever a schema is available. Several servers
/// can share it in one JVM: the last component of a path is the hex SHA-256 of the content, and a
/// source that returns other content is skipped.
///
/// Thread-safe. Loading blocks.
public final class FileResourceCache {
  /// The maximum total file size of cached entries. Their heap size is a multiple of this.
  private static final long MAX_KB = 128 << 10;

  /// A dictionary and the lines it is built from take about this many times the size of the file.
  private static final long DICTIONARY_EXPANSION = 32;

  /// Weak, so that a server that is abandoned without being closed can be collected.
  private static final List<WeakReference<Source>> SOURCES = new CopyOnWriteArrayList<>();

  private static final Cache<CacheKey, CacheEntry> CACHE =
      Caffeine.newBuilder()
          .softValues()
          .maximumWeight(MAX_KB)
          .weigher((CacheKey _, CacheEntry entry) -> entry.sizeKb())
          .executor(Runnable::run)
          .build();

  /// Identifies a file and the parameters of the component built from it.
  private record CacheKey(String path, Object params) {}

  private record CacheEntry(Object value, int sizeKb) {}

  /// A store that file resources are read from.
  @FunctionalInterface
  public interface Source {
    /// Returns the whole file, or throws [DbException] if this source cannot provide it. May block.
    byte[] read(String path);
  }

  /// A handle that unregisters a source when closed.
  public interface Registration extends AutoCloseable {
    @Override
    void close();
  }

  private FileResourceCache() {}

  /// Makes `source` available to analyzers until the returned handle is closed or unreachable.
  public static Registration register(Source source) {
    SOURCES.removeIf(entry -> entry.refersTo(null));
    SOURCES.add(new WeakReference<>(source));
    return () -> SOURCES.removeIf(entry -> entry.refersTo(source));
  }

  /// Returns the component built from a file, loading it if necessary.
  ///
  /// @param params part of the cache key; equal values must imply an equivalent `factory`
  /// @param factory builds the component from the file's lines
  /// @throws DbException `PARAMETER_INVALID` if the file is not UTF-8, or the last source's error
  ///   if none can provide it
  public static <T> T getOrLoad(
      String path, Object params, Class<T> type, Function<List<String>, T> factory) {
    CacheEntry entry =
        CACHE.get(
            new CacheKey(path, params),
            _ -> {
              byte[] content = read(path);
              WorkScope.reserve(DICTIONARY_EXPANSION * content.length);
              return new CacheEntry(factory.apply(lines(content)), 1 + (content.length >> 10));
            });
    return type.cast(entry.value());
  }

  private static byte[] read(String path) {
    @Nullable DbException failure = null;
    for (WeakReference<Source> entry : SOURCES) {
      Source source = entry.get();
      if (source == null) {
        continue;
      }
      try {
        byte[] content = source.read(path);
        if (path.endsWith("/" + Sha256.hex(content))) {
          return content;
        }
        failure = DbException.withFields(ErrorCode.DATA_INTEGRITY, "key", path);
      } catch (DbException e) {
        failure = e;
      }
    }
    throw failure == null
        ? DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "key", path)
        : failure;
  }

  private static List<String> lines(byte[] content) {
    String text;
    try {
      text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(content)).toString();
    } catch (CharacterCodingException e) {
      throw DbException.invalid("the file is not valid UTF-8").causedBy(e);
    }
    return text.substring(text.startsWith("\uFEFF") ? 1 : 0).lines().toList();
  }
}
