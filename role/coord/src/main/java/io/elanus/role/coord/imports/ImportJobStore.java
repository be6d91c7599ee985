package io.elanus.role.coord.imports;

import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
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
public final class ImportJobStore {
  private static final String JOBS = "import/job/";
  private static final String FILES = "import/file/";
  private static final String IN_FLIGHT = "import/begun/";
  private static final String END_REQUESTS = "import/end/";
  private static final String COMMITS = "import/commit/";

  /// Records are read in pages, because those of finished jobs need not fit in memory. A job's
  /// record has at most 1 MiB.
  private static final int JOBS_PER_PAGE = 16;

  private static final int RESULTS_PER_PAGE = 128;

  /// Receives stored records, one at a time.
  interface Reader<T> {
    /// Returns whether `value`, which belongs to the job `jobId`, stays on the heap.
    boolean accept(long jobId, T value, int storedBytes);
  }

  /// A `job` and the results for its `files`.
  record Records(ImportJob job, List<ImportedFile> files) {}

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

  MetadataBudget budget() {
    return store.budget();
  }

  CompletableFuture<Void> readJobs(DataLoop loop, Reader<ImportJob> reader) {
    return read(KeyRange.prefix(JOBS), ImportJob.class, loop, reader);
  }

  CompletableFuture<Void> readFiles(DataLoop loop, Reader<ImportedFile> reader) {
    return read(KeyRange.prefix(FILES), ImportedFile.class, loop, reader);
  }

  CompletableFuture<Void> readInFlightFiles(DataLoop loop, Reader<InFlightFile> reader) {
    return read(KeyRange.prefix(IN_FLIGHT), InFlightFile.class, loop, reader);
  }

  CompletableFuture<Void> readEndRequests(DataLoop loop, Reader<Message.EndImport> reader) {
    return read(KeyRange.prefix(END_REQUESTS), Message.EndImport.class, loop, reader);
  }

  CompletableFuture<Void> readCommits(DataLoop loop, Reader<Commit> reader) {
    return read(KeyRange.prefix(COMMITS), Commit.class, loop, reader);
  }

  /// Passes the records in `range` to `reader` on the loop.
  private <T> CompletableFuture<Void> read(
      KeyRange range, Class<T> type, DataLoop loop, Reader<T> reader) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    readPage(range, type, loop, reader, done);
    return done;
  }

  private <T> void readPage(
      KeyRange range,
      Class<T> type,
      DataLoop loop,
      Reader<T> reader,
      CompletableFuture<Void> done) {
    Futures.onComplete(
        store
            .range(range, type == ImportJob.class ? JOBS_PER_PAGE : RESULTS_PER_PAGE)
            .thenCompose(page ->
                loop.run(() -> {
                  for (KeyValue entry : page.entries()) {
                    T value = WireJson.read(entry.value(), type);
                    if (reader.accept(jobIdOf(entry.key()), value, entry.value().length)) {
                      budget().add(entry.key(), entry.value());
                    }
                  }
                  // Neither nesting nor chaining the next read, which would keep every page
                  // reachable.
                  if (page.more()) {
                    KeyRange rest = range.after(page.entries().getLast().key());
                    loop.post(() -> readPage(rest, type, loop, reader, done));
                  } else {
                    done.complete(null);
                  }
                })),
        (_, failure) -> {
          if (failure != null) {
            done.completeExceptionally(failure);
          }
        });
  }

  /// Reads the records of one job; empty if it has been deleted.
  CompletableFuture<Optional<Records>> read(long jobId) {
    // The job is read last, because it is deleted together with its files.
    return store
        .range(KeyRange.prefix(key(FILES, jobId) + "/"), Integer.MAX_VALUE)
        .thenCompose(files -> readJob(jobId, files.entries()));
  }

  private CompletableFuture<Optional<Records>> readJob(long jobId, List<KeyValue> files) {
    return store.get(key(JOBS, jobId)).thenApply(job -> job.map(found -> decode(found, files)));
  }

  private static Records decode(KeyValue job, List<KeyValue> files) {
    return new Records(
        WireJson.read(job.value(), ImportJob.class),
        files.stream().map(file -> WireJson.read(file.value(), ImportedFile.class)).toList());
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
    Txn.Builder txn = Txn.builder();
    rangesOf(jobId).forEach(txn::delete);
    return store.commit(txn);
  }

  /// Stops counting the records of a job that is no longer on the heap.
  void unload(long jobId) {
    rangesOf(jobId).forEach(budget()::remove);
  }

  private static List<KeyRange> rangesOf(long jobId) {
    return List.of(
        KeyRange.single(key(JOBS, jobId)),
        KeyRange.single(key(END_REQUESTS, jobId)),
        KeyRange.single(key(COMMITS, jobId)),
        KeyRange.prefix(key(FILES, jobId) + "/"),
        KeyRange.prefix(key(IN_FLIGHT, jobId) + "/"));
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

  static void addCommit(long jobId, Commit commit, BiConsumer<String, byte[]> txn) {
    txn.accept(key(COMMITS, jobId), WireJson.write(commit));
  }
}
