package io.elanus.dist.backup;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.cli.Invocation;
import io.elanus.cli.ServerModels;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.replication.ReplicationAdmin;
import io.elanus.cli.terminal.Progress;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.role.coord.ddl.SnapshotDirectory;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.role.coord.replication.RestoreStaging;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.BackupManifest;
import io.elanus.wire.service.ReplicationRequest.BeginStaging;
import io.elanus.wire.service.ReplicationRequest.EndStaging;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Restores one collection of a backup as a new collection. It is uploaded as an exported snapshot
/// in [parts][SnapshotMeta.Parts], which the server validates and restores like any other.
///
/// Not thread-safe. Methods block, and throw [CommandException] or `DbException`.
public record CollectionRestore(Invocation invocation, BackupRepository repository, String backup) {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);
  private static final Duration END_TIMEOUT = Duration.ofSeconds(30);
  private static final int MAX_LISTED_NAMES = 50;

  /// Restores the backup's collection with the qualified name `source` as `target`.
  public void run(String source, RemoteCollection target) {
    ApiClient client = target.client();
    BackupManifest manifest = repository.read(backup);
    SnapshotMeta snapshot = snapshotOf(manifest, source);
    SnapshotMeta.Contents contents = snapshot.contents();
    if (target.exists()) {
      throw new CommandException(
          "a collection or alias named "
              + target
              + " exists; rename or drop it, or choose another name with --as");
    }
    List<FileCopy> files = FileCopy.allOf(contents.segments(), contents.deltas());
    repository.verify(backup, files, invocation.terminal());
    long id =
        ReplicationAdmin.call(
                client, Uploader.TIMEOUT, new BeginStaging(manifest.version()), AllocatedIds.class)
            .first();
    invocation.onAbort(() -> end(client, id));
    String directory = RestoreStaging.directoryOf(id);
    String uri = directory + ObjectKeys.SNAPSHOT_MANIFEST;
    try (Progress progress = new Progress(invocation.terminal(), "uploading", "MB")) {
      Uploader uploader = new Uploader(client, id, files, progress);
      files.forEach(file -> uploader.upload(repository.store(), file, directory + file.from()));
      SnapshotMeta.Parts parts = new SnapshotMeta.Parts("", contents.segments().size());
      for (int i = 0; i < parts.count(); i++) {
        uploader.upload(WireJson.write(contents.part(i)), directory + parts.keyOf(i));
      }
      var inParts = new SnapshotMeta.Contents(contents.ts(), List.of(), List.of(), parts);
      uploader.upload(SnapshotDirectory.manifestOf(snapshot.withContents(inParts)), uri);
    }
    await(client, start(target, id, uri));
    // Only reported: a backup must not cause downloads.
    new ServerModels(client, invocation.terminal(), /* isDryRun= */ true)
        .reportMissing(Stream.of(snapshot.collection().schema()));
  }

  private SnapshotMeta snapshotOf(BackupManifest manifest, String source) {
    CollectionMeta found = null;
    List<String> names = new ArrayList<>();
    List<IndexMeta> indexes = new ArrayList<>();
    for (Message definition : BackupLayout.decode(manifest.definitions())) {
      if (definition instanceof Message.CreateCollection(var collection, _)) {
        names.add(collection.qualifiedName());
        if (collection.qualifiedName().equals(source)) {
          found = collection;
        }
      } else if (definition instanceof Message.CreateIndex create) {
        indexes.add(create.index());
      }
    }
    if (found == null) {
      throw new CommandException(
          "the backup %s has no collection %s; its collections are %s%s"
              .formatted(
                  backup,
                  source,
                  names.stream().sorted().limit(MAX_LISTED_NAMES).toList(),
                  names.size() > MAX_LISTED_NAMES ? " and more" : ""));
    }
    CollectionId id = found.id();
    indexes.removeIf(index -> !index.collectionId().equals(id));
    SnapshotMeta.Contents contents =
        new SnapshotMeta.Contents(
            manifest.ts(),
            manifest.segments().stream()
                .filter(segment -> segment.location().collectionId().equals(id))
                .toList(),
            manifest.deltas().stream().filter(delta -> delta.collectionId().equals(id)).toList());
    return new SnapshotMeta(/* id= */ 0, backup, "", found, indexes, contents, List.of());
  }

  /// Creates the collection, and returns the request that describes its job.
  private ObjectNode start(RemoteCollection target, long id, String uri) {
    ObjectNode request =
        JsonNodeFactory.instance
            .objectNode()
            .put("dbName", target.database())
            .put("targetCollectionName", target.name())
            .put("snapshotMetadataURI", uri);
    // Without a response the job may still be created, so its files are left to expire.
    invocation.onAbort(null);
    try {
      JsonNode started = target.client().rest("jobs/snapshot/restore_external", request);
      invocation.onAbort(() -> end(target.client(), id));
      return request.retain("dbName").put("jobId", started.path("jobId").asString());
    } catch (CommandException e) {
      if (e.isResponse() && !e.is(ErrorCode.DEADLINE_EXCEEDED)) {
        end(target.client(), id);
      }
      throw e;
    }
  }

  private void await(ApiClient client, ObjectNode request) {
    JsonNode job;
    try (Progress progress = new Progress(invocation.terminal(), "restoring", "")) {
      do {
        ApiClient.pause(POLL_INTERVAL);
        job = client.rest("jobs/snapshot/describe", request);
        progress.update(job.path("progress").asLong(), 100);
      } while (!job.path("state").asString().endsWith("Completed")
          && job.path("reason").asString().isEmpty());
    } catch (CommandException e) {
      throw new CommandException(
          "%s. The server continues the restore; the REST route jobs/snapshot/describe reports on its job %s"
              .formatted(e.getMessage(), request.path("jobId").asString()),
          e);
    }
    if (!job.path("reason").asString().isEmpty()) {
      throw new CommandException(
          "the restore failed: %s. The server drops the new collection, once it has no aliases"
              .formatted(job.path("reason").asString()));
    }
  }

  private void end(ApiClient client, long id) {
    try {
      ReplicationAdmin.call(client, END_TIMEOUT, new EndStaging(id), ReplicationResponse.class);
    } catch (CommandException e) {
      invocation.terminal().note("elanus: the server deletes the uploaded files later");
    }
  }
}
