package io.elanus.dist.backup;

import io.elanus.cli.client.ApiClient;
import io.elanus.cli.replication.ReplicationAdmin;
import io.elanus.cli.terminal.Progress;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.role.coord.replication.Upload;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Uploads the verified files of a backup to a server, and reports the progress.
///
/// Not thread-safe. Methods block.
final class Uploader implements Upload.Sender {
  static final Duration TIMEOUT = Duration.ofHours(1);

  private final ApiClient client;
  private final long restoreId;
  private final Progress progress;
  private final long totalBytes;
  private long doneBytes;

  Uploader(ApiClient client, long restoreId, List<FileCopy> files, Progress progress) {
    this.client = client;
    this.restoreId = restoreId;
    this.progress = progress;
    this.totalBytes = files.stream().mapToLong(FileCopy::sizeBytes).sum();
  }

  /// Copies `file` from its path in `repository` to the server's path `to`.
  void upload(ObjectStore repository, FileCopy file, String to) {
    long before = doneBytes;
    file.between(BackupLayout.pathOf(file), to)
        .runBlocking(new Upload(repository, ObjectVerifier.NONE, restoreId, this));
    doneBytes = before + file.sizeBytes();
  }

  /// Stores `content` as the server's object `key`.
  void upload(byte[] content, String key) {
    ObjectStore source = new MemoryObjectStore();
    source.put(key, content);
    long before = doneBytes;
    FileCopy.await(new Upload(source, ObjectVerifier.NONE, restoreId, this).transfer(key, key));
    doneBytes = before;
  }

  @Override
  public <T> CompletableFuture<T> read(Supplier<T> task) {
    return CompletableFuture.completedFuture(task.get());
  }

  @Override
  public CompletableFuture<ReplicationResponse> send(ReplicationRequest request, long bytes) {
    progress.update(doneBytes >> 20, totalBytes >> 20);
    doneBytes += request instanceof PutObject put ? put.data().length : 0;
    return read(() -> ReplicationAdmin.call(client, TIMEOUT, request, ReplicationResponse.class));
  }
}
