package io.elanus.role.coord.imports;

import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/// Reads and writes the records of import jobs in the metadata store, as JSON.
///
/// | key | value |
/// | --- | --- |
/// | `import/job/<job>` | [ImportJob] |
/// | `import/file/<job>/<index>` | [ImportedFile] |
/// | `import/begun/<job>/<index>` | [InFlightFile] |
/// | `import/end/<job>` | the client's commit or abort request |
///
/// Thread-safe.
final class ImportJobStore {
  private static final String JOBS = "import/job/";
  private static final String FILES = "import/file/";
  private static final String IN_FLIGHT = "import/begun/";
  private static final String END_REQUESTS = "import/end/";
  private static final String COMMITS = "import/commit/";

  /// A stored value and the job that it belongs to.
  record JobEntry<T>(long jobId, T value) {}

  /// The `copies` of the CommitImport message of a job.
  record Commit(List<AckedBroadcast.Copy> copies) {}

  private final FencedStore store;

  ImportJobStore(FencedStore store) {
    this.store = store;
  }

  /// Returns whether another coordinator has taken over, so that no write can succeed.
  boolean isDeposed() {
    return store.isDeposed();
  }

  CompletableFuture<List<JobEntry<ImportJob>>> readJobs() {
    return read(JOBS, ImportJob.class);
  }

  CompletableFuture<List<JobEntry<ImportedFile>>> readFiles() {
    return read(FILES, ImportedFile.class);
  }

  CompletableFuture<List<JobEntry<InFlightFile>>> readInFlightFiles() {
    return read(IN_FLIGHT, InFlightFile.class);
  }

  CompletableFuture<List<JobEntry<Message.EndImport>>> readEndRequests() {
    return read(END_REQUESTS, Message.EndImport.class);
  }

  private <T> CompletableFuture<List<JobEntry<T>>> read(String prefix, Class<T> type) {
    return store
        .prefix(prefix)
        .thenApply(range ->
            range.entries().stream()
                .map(entry ->
                    new JobEntry<>(jobIdOf(entry.key()), WireJson.read(entry.value(), type)))
                .toList());
  }

  CompletableFuture<Void> putJob(ImportJob job) {
    return store.put(key(JOBS, job.id()), WireJson.write(job));
  }

  /// Adds the job's record to another component's transaction, whose put operation is `txn`.
  static void addJob(ImportJob job, BiConsumer<String, byte[]> txn) {
    txn.accept(key(JOBS, job.id()), WireJson.write(job));
  }

  /// Like [#addJob], for a commit or abort request.
  static void addEndRequest(Message.EndImport request, BiConsumer<String, byte[]> txn) {
    txn.accept(key(END_REQUESTS, request.jobId()), WireJson.write(request));
  }

  CompletableFuture<Void> putInFlight(long jobId, InFlightFile file) {
    return store.put(fileKey(IN_FLIGHT, jobId, file.index()), WireJson.write(file));
  }

  /// Atomically stores the result for a file and clears its in-flight marker.
  CompletableFuture<Void> putFile(long jobId, ImportedFile file) {
    return store.commit(
        Txn.builder()
            .put(fileKey(FILES, jobId, file.index()), WireJson.write(file))
            .delete(fileKey(IN_FLIGHT, jobId, file.index())));
  }

  /// Deletes all records of a job.
  CompletableFuture<Void> delete(long jobId) {
    return store.commit(
        Txn.builder()
            .delete(key(JOBS, jobId))
            .delete(key(END_REQUESTS, jobId))
            .delete(key(COMMITS, jobId))
            .deletePrefix(key(FILES, jobId) + "/")
            .deletePrefix(key(IN_FLIGHT, jobId) + "/"));
  }

  private static String key(String prefix, long jobId) {
    return prefix + FencedStore.idInKey(jobId);
  }

  private static String fileKey(String prefix, long jobId, int index) {
    return key(prefix, jobId) + String.format(Locale.ROOT, "/%05d", index);
  }

  /// Parses the job id from a key that starts with `import/<kind>/<job>`.
  private static long jobIdOf(String key) {
    return Long.parseLong(key.split("/", 4)[2]);
  }

  CompletableFuture<List<JobEntry<Commit>>> readCommits() {
    return read(COMMITS, Commit.class);
  }

  static void addCommit(long jobId, Commit commit, BiConsumer<String, byte[]> txn) {
    txn.accept(key(COMMITS, jobId), WireJson.write(commit));
  }
}
