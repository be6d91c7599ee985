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
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FilePart;
import io.elanus.wire.service.CatalogService.ReadFile;
import io.elanus.wire.service.DdlRequest.AddFileResource;
import io.elanus.wire.service.DdlRequest.RemoveFileResource;
import io.elanus.wire.service.TsoService.AllocId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/// Adds and removes analyzer file resources, such as dictionaries.
///
/// Adding a resource copies the client's file to a reserved directory, so later changes to the file
/// cannot affect tokenization. Copies that the catalog does not reference are garbage collected.
///
/// Both operations lock the cluster exclusively. A removal therefore waits for all pending schema
/// changes, including recovered ones, and needs no reference counts.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class FileResourceDdl {
  /// Maximum file size. The whole file is held in memory when it is copied and when it is used.
  private static final int MAX_BYTES = 64 << 20;

  /// Approximate ratio of a dictionary's heap usage to its file size.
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

  /// Copies the file before acquiring the cluster lock, so that the I/O does not block other DDL.
  CompletableFuture<DdlResponse> add(CallContext context, AddFileResource request) {
    FileResourceMeta existing = catalog.fileResource(request.name());
    if (existing != null && existing.path().equals(request.path())) {
      return runner.noOpResponse(context);
    }
    return CompletableFuture.supplyAsync(() -> read(request), blocking)
        .thenCompose(bytes -> storeUnderNewId(context, request, bytes))
        .thenCompose(added -> runner.run(context, request, _ -> checkAdd(added)));
  }

  private CompletableFuture<FileResourceMeta> storeUnderNewId(
      CallContext context, AddFileResource request, byte[] bytes) {
    return tso.allocId(context, new AllocId(1))
        .thenApplyAsync(ids -> storeCopy(ids.first(), request, bytes), blocking);
  }

  private byte[] read(AddFileResource request) {
    if (request.name().isEmpty()) {
      throw DbException.withFields(
          ErrorCode.PARAMETER_MISSING, "missing_param", "file resource name");
    }
    if (request.name().length() > MAX_NAME_LENGTH) {
      throw DbException.invalid(
          "file resource name length", "at most " + MAX_NAME_LENGTH, request.name().length());
    }
    String path = validatePath(request.path());
    long size =
        objects.size(path).orElseThrow(() -> DbException.invalid("file resource path not exist"));
    if (size > MAX_BYTES) {
      throw DbException.withMessagePrefix(
          ErrorCode.PARAMETER_TOO_LARGE,
          path + " has " + size + " bytes, but the limit for a file resource is " + MAX_BYTES);
    }
    long memoryLimit =
        runner.budget().limitBytes(MetadataBudget.Share.CATALOG) / DICTIONARY_EXPANSION;
    if (size > memoryLimit) {
      throw DbException.withMessageSuffix(
          ErrorCode.MEMORY_LIMIT_EXCEEDED,
          "%s has %d bytes, but the memory budget allows a file resource of %d; raise %s"
              .formatted(path, size, memoryLimit, MemoryBudget.SETTING));
    }
    return objects.get(path);
  }

  private static String validatePath(String path) {
    if (path.isEmpty()) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "Object name cannot be empty")
          .asInput();
    }
    try {
      ObjectKeys.validate(path);
    } catch (DbException e) {
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, String.valueOf(e.getMessage()))
          .asInput()
          .causedBy(e);
    }
    if (SnapshotDirectory.isReserved(path)) {
      throw DbException.invalid("file resource path " + path + " is in a reserved directory");
    }
    return path;
  }

  private FileResourceMeta storeCopy(long id, AddFileResource request, byte[] bytes) {
    String content = FileResourceMeta.contentPath(id, Sha256.hex(bytes));
    objects.put(content, bytes);
    return new FileResourceMeta(id, request.name(), request.path(), content);
  }

  private DdlPlan checkAdd(FileResourceMeta added) {

    FileResourceMeta existing = catalog.fileResource(added.name());
    if (existing == null) {
      return DdlPlan.change(new Message.AddFileResource(added));
    }
    if (existing.path().equals(added.path())) {
      return DdlPlan.NO_OP;
    }
    throw DbException.invalid("file resource " + added.name() + " already exists");
  }

  DdlPlan remove(RemoveFileResource request) {
    String name = request.name();
    FileResourceMeta resource = catalog.fileResource(name);
    if (resource == null) {
      return DdlPlan.NO_OP;
    }
    long references = catalog.collections().stream().filter(c -> isUsed(resource, c)).count();
    if (references > 0) {
      throw DbException.invalid("file resource " + name + " is still in use: " + references);
    }
    return DdlPlan.change(new Message.RemoveFileResource(name));
  }

  /// Returns whether the collection or one of its snapshots uses the resource. A snapshot may
  /// contain fields that have since been dropped.
  private boolean isUsed(FileResourceMeta resource, CollectionMeta collection) {
    List<CollectionMeta> versions = new ArrayList<>(List.of(collection));
    catalog.snapshots(collection.id()).forEach(snapshot -> versions.add(snapshot.collection()));
    return versions.stream()
        .flatMap(state -> state.schema().fields().stream())
        .anyMatch(field -> field.files().containsValue(resource.contentPath()));
  }

  /// Binds the schema's file references to the current copies. The caller must hold its DDL locks.
  ///
  /// @throws DbException PARAMETER_INVALID if a resource was removed or its content has changed
  ///   since the proxy resolved it
  CollectionSchema bindResources(CollectionSchema schema) {
    return schema.withFields(schema.fields().stream().map(this::bindResources).toList());
  }

  FieldSchema bindResources(FieldSchema field) {
    Map<String, String> files = new TreeMap<>();
    field
        .files()
        .forEach((name, content) -> {
          FileResourceMeta resource = catalog.fileResource(name);
          if (resource == null || !resource.hasSameContentAs(content)) {
            throw DbException.invalid(
                "file resource "
                    + name
                    + " of field "
                    + field.name()
                    + " was removed or has changed");
          }
          files.put(name, resource.contentPath());
        });
    return field.withFiles(files);
  }

  /// Throws PARAMETER_INVALID unless the resource `name` equals another server's copy `content`.
  void requireForRestore(String name, String content) {
    FileResourceMeta resource = catalog.fileResource(name);
    if (resource == null || !resource.hasSameContentAs(content)) {
      throw DbException.invalid(
          "file resource %s is missing or has other content; copy the file named %s from the backup or export into the server's object store, register it with add_file_resource(\"%s\", PATH), and restore again"
              .formatted(name, content.substring(content.lastIndexOf('/') + 1), name));
    }
  }

  /// Returns up to [#CHUNK_BYTES] of a stored copy, starting at the request's offset.
  CompletableFuture<FilePart> read(ReadFile request) {
    String content = request.contentPath();
    if (!content.startsWith(FileResourceMeta.DIRECTORY)) {
      return CompletableFuture.failedFuture(
          DbException.invalid(content + " is not a file resource"));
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
