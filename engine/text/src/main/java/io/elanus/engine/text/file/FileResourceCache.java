package io.elanus.engine.text.file;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.work.WorkScope;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// What analyzers make of users' files. A file is read when the first text needs it; what was made
/// of it is shared by all analyzers with the same parameters, and forgotten when others need the
/// room.
///
/// There is one for the JVM, since analyzers are made wherever a schema is. Servers that share a
/// JVM don't get in each other's way: the last name of a path is the SHA-256 of the content, in
/// hex, and a source whose content is another one is passed over.
///
/// Thread-safe. Reading blocks.
public final class FileResourceCache {
  /// Of all files that something is kept of. On the heap it takes some times that.
  private static final long MAX_KB = 128 << 10;

  /// A dictionary and the lines it is built from take about this many times the size of the file.
  private static final long DICTIONARY_EXPANSION = 32;

  private static final List<Source> SOURCES = new CopyOnWriteArrayList<>();
  private static final Cache<CacheKey, CacheEntry> CACHE =
      Caffeine.newBuilder()
          .softValues()
          .maximumWeight(MAX_KB)
          .weigher((CacheKey _, CacheEntry entry) -> entry.sizeKb())
          .executor(Runnable::run)
          .build();

  /// A file, and the parameters that say what is made of it.
  private record CacheKey(String path, Object params) {}

  private record CacheEntry(Object value, int sizeKb) {}

  /// Where files are read from.
  @FunctionalInterface
  public interface Source {
    /// The whole content; a [io.elanus.base.error.DbException] when it can't be had here.
    byte[] read(String path);
  }

  /// Ends when its source is no more.
  public interface Registration extends AutoCloseable {
    @Override
    void close();
  }

  private FileResourceCache() {}

  /// Lets analyzers read from `source` until the answer is closed.
  public static Registration register(Source source) {
    SOURCES.add(source);
    return () -> SOURCES.remove(source);
  }

  /// What `factory` gives of the file's lines. Equal `params` have to stand for the same `factory`.
  /// Error 1100 for what is no UTF-8, and what the file's sources answer when none has it.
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
    for (Source source : SOURCES) {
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
      throw DbException.invalid("the file is no UTF-8 text").causedBy(e);
    }
    return text.substring(text.startsWith("\uFEFF") ? 1 : 0).lines().toList();
  }
}
