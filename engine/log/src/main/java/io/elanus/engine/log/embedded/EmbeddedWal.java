package io.elanus.engine.log.embedded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// The embedded [io.elanus.engine.log.WalBackend]: a folder per PChannel with segment files and a
/// mark, written by one loop with one fsync for everything that waits. The format is
/// docs/internals/format/wal-record.md, [LogSegmentHeader], [RecordFrame] and [DurableMark].
///
/// What is promised after a crash: every answered record is there. An unanswered append may be
/// there, wholly or its first records. A log that lost an answered record refuses to open (or to be
/// read, for damage in an older segment), as long as something still proves the loss: the mark
/// (exact after the end of the process; after a power cut at most some seconds old), a later
/// record, or the position given with `open`. A disk that lies about fsync is outside the promise.
///
/// One process may use a folder. Thread-safe: `lock` guards the map, each log has its own queue.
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

  public EmbeddedWal(FileDirectory root, Threads threads, EmbeddedWalOptions options) {
    this.root = root;
    this.threads = threads;
    this.options = options;
  }

  /// The logs in `root`, which is created when it is missing (IO_FAILED when it can't be).
  public EmbeddedWal(Path root, Threads threads, EmbeddedWalOptions options) {
    this(openRoot(root), threads, options);
  }

  private static FileDirectory openRoot(Path root) {
    try {
      return LocalDirectory.openOrCreate(root);
    } catch (IOException e) {
      throw DbException.described(ErrorCode.IO_FAILED, "can't create log folder " + root + ": " + e)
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
            WalErrors.ioFailed(pchannel, "creating its folder", e));
      }
    }
    return writer.open(term, openOptions);
  }

  @GuardedBy("lock")
  private GroupCommitWriter writerFor(PChannel pchannel) throws IOException {
    GroupCommitWriter writer = writers.get(pchannel);
    if (writer == null) {
      SegmentedLog.Deps deps =
          new SegmentedLog.Deps(
              pchannel, root.subdirectory(directoryName(pchannel)), options, salts(++openedCount));
      writer = new GroupCommitWriter(deps, threads.blockingLoop("wal/" + pchannel.name(), 16));
      writers.put(pchannel, writer);
    }
    return writer;
  }

  /// Salts needn't be secret, only differ from file to file: a record that is found where it
  /// doesn't belong, in another file's reused blocks or within a payload, then fails its checksum.
  private java.util.function.IntSupplier salts(int number) {
    Clock clock = threads.clock();
    return () -> {
      long mixed = (clock.wallMs() * 31 + number) * 0x9E3779B97F4A7C15L ^ clock.nanoTime();
      return (int) (mixed >>> 32) | 1;
    };
  }

  /// File name of a PChannel: bytes outside `[A-Za-z0-9._-]` as `%hh`, a leading dot too.
  static String directoryName(PChannel pchannel) {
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
