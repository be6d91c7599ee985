package io.elanus.role.proxy.context;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.analyzer.FileResourceRef;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.status.WireStatus;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;

/// Resolves and reads the file resources that analyzers refer to, such as dictionaries and stop
/// word lists. The contents come from the coordinator, because a proxy has no access to the object
/// store.
///
/// Thread-safe.
public final class AnalyzerFiles implements FileResourceCache.Source {
  private static final Duration PART_TIMEOUT = Duration.ofSeconds(10);

  private final CatalogService catalog;
  private final Clock clock;
  private final Executor executor;

  public AnalyzerFiles(CatalogService catalog, Clock clock, Executor executor) {
    this.catalog = catalog;
    this.clock = clock;
    this.executor = executor;
  }

  /// Binds new fields to the current contents of their analyzers' files, which are parsed to
  /// validate them. Fails with PARAMETER_INVALID for an unknown or malformed file.
  public CompletableFuture<List<FieldSchema>> bindFiles(
      CallContext context, List<FieldSchema> fields) {
    List<FileResourceRef> references =
        fields.stream().flatMap(f -> FieldAnalyzer.filesOf(f).stream()).toList();
    return references.isEmpty()
        ? CompletableFuture.completedFuture(
            fields.stream().map(field -> field.withFiles(Map.of())).toList())
        : resolveContentPaths(context, references)
            .thenApplyAsync(
                contentPaths ->
                    fields.stream().map(field -> bindFiles(field, contentPaths)).toList(),
                executor);
  }

  private static FieldSchema bindFiles(FieldSchema field, Map<String, String> contentPaths) {
    Map<String, String> fieldFiles = new TreeMap<>();
    for (FileResourceRef reference : FieldAnalyzer.filesOf(field)) {
      fieldFiles.put(reference.resource(), contentPaths.getOrDefault(reference.resource(), ""));
    }
    FieldSchema bound = field.withFiles(fieldFiles);
    if (!fieldFiles.isEmpty()) {
      FieldAnalyzer.of(bound).loadFiles();
    }
    return bound;
  }

  /// Returns the object store path of each file, by resource name.
  public CompletableFuture<Map<String, String>> resolveContentPaths(
      CallContext context, Collection<FileResourceRef> references) {
    if (references.isEmpty()) {
      return CompletableFuture.completedFuture(Map.of());
    }
    return catalog
        .fileResources(context, new CatalogService.ListFileResources())
        .thenApply(resources -> {
          Map<String, String> contentPaths = new TreeMap<>();
          for (FileResourceRef reference : references) {
            contentPaths.put(
                reference.resource(), find(reference, resources.resources()).contentPath());
          }
          return contentPaths;
        });
  }

  private static FileResourceMeta find(
      FileResourceRef reference, List<FileResourceMeta> resources) {
    for (FileResourceMeta resource : resources) {
      if (resource.name().equals(reference.resource())) {
        if (resource.fileName().equals(reference.file())) {
          return resource;
        }
        throw DbException.invalid(
            "file resource: %s has the file %s, not %s"
                .formatted(reference.resource(), resource.fileName(), reference.file()));
      }
    }
    throw FileResourceRef.notFound(reference.resource());
  }

  /// Fetches a file from the coordinator part by part, blocking the calling thread.
  @Override
  public byte[] read(String path) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      while (true) {
        CallContext context = new CallContext(Deadline.after(clock, PART_TIMEOUT), "analyzer file");
        CatalogService.FilePart part =
            catalog.readFile(context, new CatalogService.ReadFile(path, bytes.size())).join();
        bytes.writeBytes(part.bytes());
        if (part.last()) {
          return bytes.toByteArray();
        }
      }
    } catch (CompletionException e) {
      throw WireStatus.classify(e);
    }
  }
}
