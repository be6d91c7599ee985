package io.elanus.engine.log.embedded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntSupplier;

/// A [WalBackend] on the local file system. Each PChannel has a directory of segment files and a
/// writer loop that group-commits its appends. The format is specified in
/// docs/internals/format/wal-record.md.
///
/// Every acknowledged record survives a crash, provided that the disk honors fsync. An
/// unacknowledged append may survive in full or as a prefix of its records.
///
/// A log that has lost an acknowledged record fails to open, or fails to read if an older segment
/// is affected. Detection needs evidence that the record was durable: the durable mark (a file with
/// the last synced position), a later record, or the high-water mark passed to [#open]. The durable
/// mark is exact after a process crash and may be several seconds old after a power failure.
///
/// Only one process may use a directory at a time.
///
/// Thread-safe.
public final class EmbeddedWal implements WalBackend {
  private final FileDirectory root;
  private final Threads threads;
  private final EmbeddedWalOptions options;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeMap<PChannel, GroupCommitWriter> writers = new TreeMap<>();

  @GuardedBy("lock")
  private int openedCount;

  @GuardedBy("lock")
  private boolean closed;

  /// Creates a backend on `root`. Logs are recovered lazily by [#open].
  public EmbeddedWal(FileDirectory root, Threads threads, EmbeddedWalOptions options) {
    this.root = root;
    this.threads = threads;
    this.options = options;
  }

  /// Creates a backend in the local directory `root`, which is created if necessary.
  ///
  /// @throws DbException IO_FAILED if the directory cannot be created
  public EmbeddedWal(Path root, Threads threads, EmbeddedWalOptions options) {
    this(openRoot(root), threads, options);
  }

  private static FileDirectory openRoot(Path root) {
    try {
      return LocalDirectory.openOrCreate(root);
    } catch (IOException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.IO_FAILED, "cannot create log directory " + root + ": " + e)
          .causedBy(e);
    }
  }

  @Override
  public CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions openOptions) {
    GroupCommitWriter writer;
    synchronized (lock) {
      if (closed) {
        return CompletableFuture.failedFuture(WalErrors.closed(pchannel));
      }
      try {
        writer = writerFor(pchannel);
      } catch (IOException e) {
        return CompletableFuture.failedFuture(
            WalErrors.ioFailed(pchannel, "creating its directory", e));
      }
    }
    return writer.open(term, openOptions);
  }

  @Override
  public WalIdentity identity(String channelPrefix) {
    return new IdentityFile(root);
  }

  @GuardedBy("lock")
  private GroupCommitWriter writerFor(PChannel pchannel) throws IOException {
    GroupCommitWriter writer = writers.get(pchannel);
    if (writer == null) {
      SegmentedLog.Deps deps =
          new SegmentedLog.Deps(
              pchannel, root.subdirectory(directoryName(pchannel)), options, salts(++openedCount));
      writer =
          new GroupCommitWriter(
              deps, threads.blockingLoop("wal/" + pchannel.name(), /* mailboxBound= */ 16));
      writers.put(pchannel, writer);
    }
    return writer;
  }

  /// Returns a source of nonzero checksum salts. Salts need not be secret, only differ between
  /// files, so that a stale record in a reused disk block, or one embedded in a payload, fails its
  /// checksum.
  private IntSupplier salts(int number) {
    Clock clock = threads.clock();
    Rng rng = new Rng(clock.wallMs() ^ clock.nanoTime()).split("wal/salt/" + number);
    return () -> (int) rng.nextLong() | 1;
  }

  /// Percent-encodes a leading dot and all bytes outside `[A-Za-z0-9._-]` in the PChannel's name.
  public static String directoryName(PChannel pchannel) {
    StringBuilder name = new StringBuilder();
    for (byte b : pchannel.name().getBytes(StandardCharsets.UTF_8)) {
      char c = (char) (b & 0xFF);
      boolean plain =
          (c >= 'a' && c <= 'z')
              || (c >= 'A' && c <= 'Z')
              || (c >= '0' && c <= '9')
              || c == '_'
              || c == '-'
              || (c == '.' && !name.isEmpty());
      if (plain) {
        name.append(c);
      } else {
        name.append('%')
            .append(Character.forDigit(c >> 4, 16))
            .append(Character.forDigit(c & 15, 16));
      }
    }
    return name.toString();
  }

  @Override
  public void close() {
    List<GroupCommitWriter> open;
    synchronized (lock) {
      if (closed) {
        return;
      }
      closed = true;
      open = List.copyOf(writers.values());
    }
    open.forEach(GroupCommitWriter::close);
  }
}
