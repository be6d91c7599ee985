package io.elanus.dist.backup;

import io.elanus.base.error.DbException;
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
import io.elanus.role.coord.replication.BackupLayout.Entry;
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
import java.util.function.LongConsumer;

/// Copies a running server or cluster to a [BackupRepository]. Files of which it has an intact copy
/// are skipped, which makes a backup both incremental and resumable.
///
/// Not thread-safe. Methods block, and throw [CommandException] or [DbException].
public final class OnlineBackup {
  private static final Duration TIMEOUT = Duration.ofMinutes(12);

  private final ApiClient client;
  private final BackupRepository repository;
  private final long id;
  private long copiedBytes;

  /// A complete backup.
  ///
  /// @param sizeBytes the size of its files
  /// @param copiedBytes the size of those that the repository did not have
  public record Result(String name, HybridTs ts, long sizeBytes, long copiedBytes) {}

  private OnlineBackup(ApiClient client, BackupRepository repository) {
    this.client = client;
    this.repository = repository;
    this.id = call(new BeginBackup(), AllocatedIds.class).first();
  }

  /// Takes a backup that has every write that was acknowledged before this call.
  public static Result run(ApiClient client, BackupRepository repository, Terminal terminal) {
    OnlineBackup backup = new OnlineBackup(client, repository);
    try (Progress progress = new Progress(terminal, "backing up", "MB")) {
      return backup.copyAll(progress);
    } catch (CommandException | DbException | IOException e) {
      throw new CommandException(
          e.getMessage() + ". The backup is incomplete; run the command again to resume it", e);
    } finally {
      backup.end(terminal);
    }
  }

  private void end(Terminal terminal) {
    try {
      call(new EndBackup(id), ReplicationResponse.class);
    } catch (CommandException e) {
      terminal.note("elanus: the server may keep obsolete files for ten more minutes");
    }
  }

  private Result copyAll(Progress progress) throws IOException {
    ByteArrayOutputStream json = new ByteArrayOutputStream();
    download(BackupManifest.KEY, Channels.newChannel(json), _ -> {});
    BackupManifest manifest = BackupRepository.parse(json.toByteArray());
    List<Entry> entries = BackupLayout.entriesOf(manifest).stream().distinct().toList();
    long totalMb = entries.stream().mapToLong(Entry::sizeBytes).sum() >> 20;
    long doneBytes = 0;
    for (Entry entry : entries) {
      long skippedBytes = doneBytes - copiedBytes;
      copy(
          entry,
          bytes -> {
            copiedBytes += bytes;
            progress.update((skippedBytes + copiedBytes) >> 20, totalMb);
          });
      doneBytes += sizeOf(entry);
      progress.update(doneBytes >> 20, totalMb);
    }
    if (entries.stream().mapToLong(this::sizeOf).sum() != doneBytes) {
      throw new CommandException(
          "files were deleted meanwhile, probably by another backup with --keep");
    }
    return new Result(
        BackupLayout.commit(repository.store(), /* root= */ "", manifest.ts(), json.toByteArray()),
        manifest.ts(),
        doneBytes,
        copiedBytes);
  }

  private long sizeOf(Entry entry) {
    return entry.format().list(repository.store(), entry.path()).stream()
        .mapToLong(ObjectStat::sizeBytes)
        .sum();
  }

  private void copy(Entry entry, LongConsumer onCopied) {
    // Also for a file that is skipped, because the call keeps the backup from expiring.
    List<String> keys = call(new ListBackup(id, entry.source()), BackupObjects.class).keys();
    ObjectVerifier verifier = new ChecksumVerifier(repository.store());
    if (verifier.isIntact(entry.format(), entry.path(), entry.summary())) {
      return;
    }
    for (String key : keys) {
      repository
          .store()
          .put(
              entry.path() + key.substring(entry.source().length()),
              out -> download(key, out, onCopied));
    }
    if (!verifier.isIntact(entry.format(), entry.path(), entry.summary())) {
      throw new CommandException(
          "the server's " + entry.source() + " is corrupt or missing; run 'elanus verify'");
    }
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
