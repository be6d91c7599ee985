package io.elanus.role.coord.ddl;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlReply;
import io.elanus.wire.service.CatalogService.FilePart;
import io.elanus.wire.service.CatalogService.ReadFile;
import io.elanus.wire.service.DdlRequest.AddFileResource;
import io.elanus.wire.service.DdlRequest.FileResources;
import io.elanus.wire.service.DdlRequest.RemoveFileResource;
import io.elanus.wire.service.TsoService.AllocId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/// Adds and removes the files that analyzers use. What a client's file holds is copied when it is
/// added, to where nobody else writes: the terms of a collection never change, whatever becomes of
/// the file. A copy that the catalog doesn't name is garbage.
///
/// Adding and removing take all of the cluster for themselves, so no collection is being made with
/// a resource that goes.
///
/// Thread-safe: checks run on the broadcaster's loop.
final class FileResourceDdl {
  /// The whole file is in memory while it is copied, and where it is used.
  private static final int MAX_BYTES = 64 << 20;

  /// A dictionary takes about this many times the size of its file.
  private static final int DICTIONARY_EXPANSION = 20;

  private static final int MAX_NAME_LENGTH = 1024;
  private static final int CHUNK_BYTES = 1 << 20;

  private final Catalog catalog;
  private final DdlRunner runner;
  private final ObjectStore objects;
  private final Executor blocking;
  private final Tso tso;

  FileResourceDdl(
      Catalog catalog, DdlRunner runner, ObjectStore objects, Executor blocking, Tso tso) {
    this.catalog = catalog;
    this.runner = runner;
    this.objects = objects;
    this.blocking = blocking;
    this.tso = tso;
  }

  CompletableFuture<DdlReply> alter(CallContext context, FileResources request) {
    return switch (request) {
      case AddFileResource r -> add(context, r);
      case RemoveFileResource r ->
          runner.run(
              context,
              r,
              DdlLocks.CLUSTER,
              DdlIdempotency.inCluster(MessageType.REMOVE_FILE_RESOURCE),
              () -> checkRemove(r.name()));
    };
  }

  private CompletableFuture<DdlReply> add(CallContext context, AddFileResource request) {
    FileResourceMeta existing = catalog.fileResource(request.name());
    if (existing != null && existing.path().equals(request.path())) {
      return runner.noOpReply(context);
    }
    return CompletableFuture.supplyAsync(() -> read(request), blocking)
        .thenCompose(bytes ->
            tso.allocId(context, new AllocId(1))
                .thenApplyAsync(ids -> storeCopy(ids.first(), request, bytes), blocking))
        .thenCompose(added ->
            runner.run(
                context,
                request,
                DdlLocks.CLUSTER,
                DdlIdempotency.inCluster(MessageType.ADD_FILE_RESOURCE),
                () -> checkAdd(added)));
  }

  private byte[] read(AddFileResource request) {
    if (request.name().isEmpty()) {
      throw DbException.withFields(
          ErrorCode.PARAMETER_MISSING, "missing_param", "file resource name");
    }
    if (request.name().length() > MAX_NAME_LENGTH) {
      throw DbException.invalid(
          "length of a file resource's name",
          "at most " + MAX_NAME_LENGTH,
          request.name().length());
    }
    String path = validatePath(request.path());
    long size =
        objects.size(path).orElseThrow(() -> DbException.invalid("file resource path not exist"));
    if (size > MAX_BYTES) {
      throw DbException.of(
          ErrorCode.PARAMETER_TOO_LARGE,
          path + " has " + size + " bytes, a file resource at most " + MAX_BYTES);
    }
    long memoryLimit = runner.maxCatalogBytes() / DICTIONARY_EXPANSION;
    if (size > memoryLimit) {
      throw DbException.described(
          ErrorCode.MEMORY_LIMIT_EXCEEDED,
          "%s has %d bytes, but there is memory for a file resource of %d; raise %s"
              .formatted(path, size, memoryLimit, MemoryBudget.SETTING));
    }
    return objects.get(path);
  }

  private static String validatePath(String path) {
    if (path.isEmpty()) {
      throw DbException.described(ErrorCode.IO_FAILED, "Object name cannot be empty").asInput();
    }
    try {
      ObjectKeys.validate(path);
    } catch (DbException e) {
      throw DbException.described(ErrorCode.IO_FAILED, String.valueOf(e.getMessage()))
          .asInput()
          .causedBy(e);
    }
    if (SnapshotDirectory.isReserved(path)) {
      throw DbException.invalid("file resource path " + path + " is the server's own");
    }
    return path;
  }

  private FileResourceMeta storeCopy(long id, AddFileResource request, byte[] bytes) {
    String content = FileResourceMeta.contentPath(id, Sha256.hex(bytes));
    objects.put(content, bytes);
    return new FileResourceMeta(id, request.name(), request.path(), content);
  }

  private DdlPlan checkAdd(FileResourceMeta added) {
    requireNoReplication();
    FileResourceMeta existing = catalog.fileResource(added.name());
    if (existing == null) {
      return DdlPlan.change(runner.route(new Message.AddFileResource(added)));
    }
    if (existing.path().equals(added.path())) {
      return DdlPlan.NO_OP;
    }
    throw DbException.invalid("file resource " + added.name() + " already exists");
  }

  private void requireNoReplication() {
    catalog.requireNoReplication("file resources in replicating cluster are not supported yet");
  }

  private DdlPlan checkRemove(String name) {
    FileResourceMeta resource = catalog.fileResource(name);
    if (resource == null) {
      return DdlPlan.NO_OP;
    }
    long references = catalog.collections().stream().filter(c -> isUsed(resource, c)).count();
    if (references > 0) {
      throw DbException.invalid("file resource " + name + " is still in use: " + references);
    }
    return DdlPlan.change(runner.route(new Message.RemoveFileResource(name)));
  }

  /// Snapshots may have fields that their collection lost.
  private boolean isUsed(FileResourceMeta resource, CollectionMeta collection) {
    List<CollectionMeta> versions = new ArrayList<>(List.of(collection));
    catalog.snapshots(collection.id()).forEach(snapshot -> versions.add(snapshot.collection()));
    return versions.stream()
        .flatMap(state -> state.schema().fields().stream())
        .anyMatch(field -> field.files().containsValue(resource.contentPath()));
  }

  /// The schema with the files that there are now; with the resources' keys held. Error 1100 when
  /// one is gone since the request was made, or has another content.
  CollectionSchema bindResources(CollectionSchema schema) {
    return schema.withFields(schema.fields().stream().map(this::bindResources).toList());
  }

  FieldSchema bindResources(FieldSchema field) {
    Map<String, String> files = new TreeMap<>();
    field
        .files()
        .forEach((name, content) -> {
          requireNoReplication();
          FileResourceMeta resource = catalog.fileResource(name);
          if (resource == null || !resource.hasSameContentAs(content)) {
            throw DbException.invalid(
                "file resource " + name + " of field " + field.name() + " is gone or has changed");
          }
          files.put(name, resource.contentPath());
        });
    return field.withFiles(files);
  }

  CompletableFuture<FilePart> read(ReadFile request) {
    String content = request.contentPath();
    if (!content.startsWith(FileResourceMeta.DIRECTORY)) {
      return CompletableFuture.failedFuture(
          DbException.invalid(content + " is the content of no file resource"));
    }
    return CompletableFuture.supplyAsync(
        () -> {
          long remaining =
              objects.size(content).orElseThrow(() -> ObjectKeys.notFound(content))
                  - request.offset();
          int length = (int) Math.min(CHUNK_BYTES, remaining);
          return new FilePart(
              objects.getRange(content, request.offset(), length), length == remaining);
        },
        blocking);
  }
}
