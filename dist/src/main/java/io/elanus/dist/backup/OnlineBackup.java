package io.elanus.dist.backup;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.replication.ReplicationAdmin;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.wire.service.BackupManifest;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.BeginBackup;
import io.elanus.wire.service.ReplicationRequest.EndBackup;
import io.elanus.wire.service.ReplicationRequest.ListBackup;
import io.elanus.wire.service.ReplicationRequest.ReadBackup;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import io.elanus.wire.service.ReplicationResponse.BackupObjects;
import io.elanus.wire.service.ReplicationResponse.BackupPart;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/// Copies a running server or cluster to a [BackupRepository]. Files of which it has an intact copy
/// are skipped, which makes a backup both incremental and resumable.
///
/// Not thread-safe. Methods block, and throw [CommandException] or [DbException].
public final class OnlineBackup implements FileCopy.Transport {
  private static final Duration TIMEOUT = Duration.ofMinutes(12);

  /// The bytes that are verified between two requests, without which the backup would expire.
  private static final long KEEP_ALIVE_BYTES = 256 << 20;

  private final ApiClient client;
  private final BackupRepository repository;
  private final long id;
  private final Progress progress;
  private long totalBytes;
  private long doneBytes;
  private long copiedBytes;

  /// Whether the current file has been transferred, so that its copy must be intact.
  private boolean isTransferred;

  /// A complete backup.
  ///
  /// @param sizeBytes the size of its files
  /// @param copiedBytes the size of those that the repository did not have
  /// @param omitted as in [BackupManifest]
  public record Result(
      String name, HybridTs ts, long sizeBytes, long copiedBytes, List<String> omitted) {}

  private OnlineBackup(ApiClient client, BackupRepository repository, Progress progress) {
    this.progress = progress;
    this.client = client;
    this.repository = repository;
    this.id = call(new BeginBackup(), AllocatedIds.class).first();
  }

  /// Takes a backup that has every write that was acknowledged before this call, except in the
  /// collections that it omits. Fails if the repository belongs to another server.
  public static Result run(ApiClient client, BackupRepository repository, Terminal terminal) {
    Progress progress = new Progress(terminal, "backing up", "MB");
    OnlineBackup backup = new OnlineBackup(client, repository, progress);
    boolean isComplete = false;
    try (progress) {
      Result result = backup.copyAll();
      isComplete = result.omitted().isEmpty(); // Otherwise the alert must still fire.
      return result;
    } finally {
      backup.end(terminal, isComplete);
    }
  }

  private void end(Terminal terminal, boolean isComplete) {
    try {
      call(new EndBackup(id, isComplete), ReplicationResponse.class);
    } catch (CommandException e) {
      terminal.note(
          "elanus: the server may keep obsolete files for ten more minutes"
              + (isComplete ? ", and its metrics may omit this backup" : ""));
    }
  }

  private Result copyAll() {
    byte[] json = resumable(this::downloadManifest);
    BackupManifest manifest = BackupRepository.parse(json);
    repository.checkContinues(manifest);
    long sizeBytes = resumable(() -> copyFiles(manifest));
    repository.checkContinues(manifest); // Another server may have taken the location meanwhile.
    String name = resumable(() -> repository.commit(manifest.ts(), json));
    return new Result(name, manifest.ts(), sizeBytes, copiedBytes, manifest.omitted());
  }

  private interface Step<T> {
    T run() throws IOException;
  }

  private static <T> T resumable(Step<T> step) {
    try {
      return step.run();
    } catch (CommandException | DbException | IOException e) {
      throw new CommandException(
          e.getMessage() + ". The backup is incomplete; run the command again to resume it", e);
    }
  }

  private byte[] downloadManifest() throws IOException {
    ByteArrayOutputStream json = new ByteArrayOutputStream();
    download(BackupManifest.KEY, Channels.newChannel(json), _ -> {});
    return json.toByteArray();
  }

  /// Returns the size of the files.
  private long copyFiles(BackupManifest manifest) {
    repository.begin(manifest.ts());
    List<FileCopy> files =
        BackupLayout.filesOf(manifest).stream()
            .distinct()
            .map(file -> file.between(file.from(), BackupLayout.pathOf(file)))
            .toList();
    totalBytes = files.stream().mapToLong(FileCopy::sizeBytes).sum();
    for (FileCopy file : files) {
      long before = doneBytes;
      listOriginal(file).join(); // Keeps the backup from expiring while files are skipped.
      isTransferred = false;
      file.runBlocking(this);
      doneBytes = before + sizeOf(file);
      progress.update(doneBytes >> 20, totalBytes >> 20);
    }
    if (files.stream().mapToLong(this::sizeOf).sum() != doneBytes) {
      throw new CommandException(
          "files were deleted meanwhile, probably by another backup with --keep");
    }
    return doneBytes;
  }

  private long sizeOf(FileCopy file) {
    return file.format().list(repository.store(), file.to()).stream()
        .mapToLong(ObjectStat::sizeBytes)
        .sum();
  }

  @Override
  public CompletableFuture<Boolean> isIntact(FileCopy file) {
    AtomicLong readBytes = new AtomicLong();
    LongConsumer keepAlive =
        bytes -> {
          if (readBytes.addAndGet(bytes) > KEEP_ALIVE_BYTES) {
            readBytes.set(0);
            listOriginal(file).join();
          }
        };
    try {
      new ChecksumVerifier(repository.store())
          .verify(file.format(), file.to(), file.summary(), keepAlive);
      return CompletableFuture.completedFuture(true);
    } catch (DbException e) {
      if (!ObjectVerifier.isDamage(e)) {
        throw e;
      }
      if (!isTransferred) {
        return CompletableFuture.completedFuture(false);
      }
      // Names the server's object, because the repository's path means nothing to the user.
      throw new CommandException(
          "a new copy is damaged: %s; run 'elanus verify' to check the original"
              .formatted(String.valueOf(e.getMessage()).replace(file.to(), file.from())),
          e);
    }
  }

  @Override
  public CompletableFuture<List<String>> listOriginal(FileCopy file) {
    return CompletableFuture.completedFuture(
        call(new ListBackup(id, file.from()), BackupObjects.class).keys());
  }

  @Override
  public CompletableFuture<?> transfer(String from, String to) {
    repository.store().put(to, out -> download(from, out, this::advance));
    isTransferred = true;
    return Futures.done();
  }

  private void advance(long bytes) {
    copiedBytes += bytes;
    doneBytes += bytes;
    progress.update(doneBytes >> 20, totalBytes >> 20);
  }

  private void download(String key, WritableByteChannel out, LongConsumer onCopied)
      throws IOException {
    BackupPart part;
    long offset = 0;
    do {
      part = call(new ReadBackup(id, key, offset), BackupPart.class);
      ObjectWriter.writeFully(out, part.data());
      offset += part.data().length;
      onCopied.accept(part.data().length);
    } while (!part.last());
  }

  private <R> R call(ReplicationRequest request, Class<R> type) {
    return ReplicationAdmin.call(client, TIMEOUT, request, type);
  }
}
