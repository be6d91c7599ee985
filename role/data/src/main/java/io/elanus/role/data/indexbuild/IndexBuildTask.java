package io.elanus.role.data.indexbuild;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ScalarIndexFormat;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.ShreddedFile;
import io.elanus.engine.segment.format.TermFile;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.IndexVersions;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.service.DataNodeService.BuildIndex;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// Builds one index of one segment. The file is written atomically and has a checksum for every
/// section ([VectorIndexFormat], [ScalarIndexFormat]).
///
/// Not thread-safe. Methods block the calling thread.
public final class IndexBuildTask {
  private final ObjectStore store;
  private final Executor helpers;
  private final int parallelism;
  private final Workspace workspace;

  /// Uses up to `parallelism - 1` threads of `helpers` besides the caller's.
  public IndexBuildTask(ObjectStore store, Executor helpers, int parallelism, Workspace workspace) {
    this.workspace = workspace;
    this.store = store;
    this.helpers = helpers;
    this.parallelism = parallelism;
  }

  /// Builds the index and writes it to the requested path.
  ///
  /// @return the index's metadata, with an empty path if the segment has nothing to index
  /// @throws DbException INDEX_NOT_SUPPORTED for an unknown index type; SEGMENT_LOAD_FAILED or
  ///   DATA_INTEGRITY for a missing or corrupt segment
  public SegmentIndexMeta run(BuildIndex request) {
    FieldSchema field = request.collection().schema().field(request.index().fieldId());
    if (field != null && request.index().id().isImplicit()) {
      return buildImplicitIndex(request, field);
    }
    return field == null || field.type().isVector()
        ? buildVectorIndex(request, field)
        : buildScalarIndex(request, field);
  }

  private SegmentIndexMeta buildImplicitIndex(BuildIndex request, FieldSchema field) {
    SealedSegment segment =
        SealedSegment.open(store, request.segment().path(), SegmentMemory.mapped(store, workspace));
    try {
      Column column = segment.column(field.id());
      IndexMeta index = request.index();
      boolean isJson = field.type() == DataType.JSON;
      if (column == null || (isJson && !ShreddedFile.isNeeded(column))) {
        return SegmentIndexMeta.withoutFile(index, segment.rows());
      }
      long sizeBytes =
          isJson
              ? ShreddedFile.write(store, request.path(), field.id(), column, workspace)
              : TermFile.write(store, request.path(), field, column, workspace);
      int version = IndexVersions.current(index);
      return new SegmentIndexMeta(
          index.id(), field.id(), request.path(), sizeBytes, segment.rows(), version);
    } finally {
      segment.release();
    }
  }

  /// Writes no file for a segment that predates the field, because all its rows have the same
  /// value.
  private SegmentIndexMeta buildScalarIndex(BuildIndex request, FieldSchema field) {
    IndexMeta index = request.index();
    SealedSegment segment =
        SealedSegment.open(store, request.segment().path(), SegmentMemory.mapped(store, workspace));
    try {
      Column column = segment.column(field.id());
      if (column == null) {
        return SegmentIndexMeta.withoutFile(index, segment.rows());
      }
      ScalarIndex built = ScalarIndexBuilder.build(field, column, index.buildParams(), workspace);
      store.put(
          request.path(),
          channel -> ScalarIndexFormat.write(built, workspace.cancellable(channel)));
      return new SegmentIndexMeta(
          index.id(), field.id(), request.path(), built.sizeBytes(), segment.rows());
    } finally {
      segment.release();
    }
  }

  private SegmentIndexMeta buildVectorIndex(BuildIndex request, @Nullable FieldSchema field) {
    IndexMeta index = request.index();
    Map<String, String> params = index.buildParams();
    BuildParams build = IndexParams.parseBuild(typeOf(params), params);
    MetricType metric = IndexParamKeys.metricType(params).elementMetric();
    // An ARRAY_OF_VECTOR field is indexed by its individual vectors. Null for other fields.
    DataType elementType =
        field != null && field.type() == DataType.ARRAY_OF_VECTOR ? field.arrayElement() : null;
    SealedSegment segment =
        SealedSegment.open(store, request.segment().path(), SegmentMemory.mapped(store, workspace));
    try {
      Column column = segment.column(index.fieldId());
      Column vectors =
          column == null
              ? null
              : elementType == null ? column.vectors() : column.elements(elementType);
      // The segment predates the field or has only nulls.
      if (vectors == null || vectors.rows() == 0) {
        return SegmentIndexMeta.withoutFile(index, segment.rows());
      }
      // The seed depends only on the ids, so that a retry uses the same one.
      long seed = request.segment().id().value() * 31 + index.id().value();
      BuildContext context = new BuildContext(seed, helpers, parallelism, workspace);
      OfferedLists offered =
          request.lists() == null
              ? null
              : OfferedLists.open(request.lists(), index, metric, store, context);
      VectorIndex built =
          request.codesOnly()
              ? VectorIndexBuilder.buildCodes(
                  build, metric, vectors, offered == null ? null : offered.lists(), context)
              : VectorIndexBuilder.addCodes(
                  VectorIndexBuilder.build(build, metric, vectors, context), context);
      store.put(
          request.path(),
          channel ->
              VectorIndexFormat.write(built, elementType != null, workspace.cancellable(channel)));
      return new SegmentIndexMeta(
          index.id(),
          index.fieldId(),
          request.path(),
          VectorIndexFormat.sizeBytes(built),
          segment.rows(),
          IndexVersions.current(index),
          request.codesOnly(),
          offered == null ? null : offered.outcome(segment, built));
    } finally {
      // The build has returned, so nothing reads the mapped vectors any more.
      segment.release();
    }
  }

  private static IndexType typeOf(Map<String, String> params) {
    String name = IndexParamKeys.indexType(params);
    IndexType type = IndexType.ofName(name.toUpperCase(Locale.ROOT));
    if (type == null) {
      throw DbException.withMessageSuffix(ErrorCode.INDEX_NOT_SUPPORTED, name);
    }
    return type;
  }
}
