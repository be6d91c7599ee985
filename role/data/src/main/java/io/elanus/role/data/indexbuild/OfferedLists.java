package io.elanus.role.data.indexbuild;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.cluster.ClusteredIndex;
import io.elanus.engine.index.vector.cluster.Codebook;
import io.elanus.engine.index.vector.cluster.CodebookTrainer;
import io.elanus.engine.index.vector.cluster.InvertedLists;
import io.elanus.engine.index.vector.cluster.SharedLists;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.ListsMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.service.DataNodeService.ListsOffer;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The lists that the coordinator has offered to one build, taken from another index file or
/// trained anew. Their memory belongs to the build's workspace.
///
/// Immutable.
///
/// @param lists null if the shard's rows are unfit for sharing, or the files with its lists are
///   damaged
record OfferedLists(ListsOffer offer, @Nullable SharedLists lists) {
  private static final Logger LOG = LoggerFactory.getLogger(OfferedLists.class);

  /// The highest weight of a [new row][ListsMeta#newRows]. It bounds how often drift causes a
  /// training.
  private static final double MAX_WEIGHT = 4;

  /// Reads or trains the lists of an offer, which blocks.
  ///
  /// @return null if that has failed, since another segment must not fail the build of this one
  static @Nullable OfferedLists open(
      ListsOffer offer,
      IndexMeta index,
      MetricType metric,
      ObjectStore store,
      BuildContext context) {
    try {
      Codebook codebook =
          offer.sampled().isEmpty()
              ? read(offer.sources(), store, context)
              : train(offer, index, metric, store, context);
      if (codebook == null) {
        return new OfferedLists(offer, /* lists= */ null);
      }
      List<SharedLists.Input> inputs = new ArrayList<>();
      for (SegmentIndexMeta input : offer.inputs()) {
        inputs.add(new SharedLists.Input(input.rows(), tryRead(input, store, context)));
      }
      return new OfferedLists(offer, new SharedLists(codebook, offer.training().rows(), inputs));
    } catch (DbException e) {
      context.checkCancelled();
      LOG.atWarn()
          .addKeyValue("index", index.id())
          .addKeyValue("reason", e.getMessage())
          .log("failed to read or train the lists of a shard");
      return null;
    }
  }

  private static @Nullable Codebook train(
      ListsOffer offer,
      IndexMeta index,
      MetricType metric,
      ObjectStore store,
      BuildContext context) {
    int lists = offer.training().lists();
    try (var temporary = context.workspace().phase()) {
      int rows = lists * CodebookTrainer.SAMPLE_ROWS_PER_LIST;
      Column sample = VectorSample.draw(store, offer.sampled(), index.fieldId(), rows, temporary);
      return sample == null ? null : CodebookTrainer.train(sample, metric, lists, context);
    }
  }

  /// Returns the lists of the first readable source, or null if all are damaged.
  ///
  /// @throws DbException if one could not be read for a reason that may pass
  private static @Nullable Codebook read(
      List<SegmentIndexMeta> sources, ObjectStore store, BuildContext context) {
    DbException passing = null;
    for (SegmentIndexMeta source : sources) {
      try {
        InvertedLists lists = read(source, store, context);
        if (lists != null) {
          return lists.codebook();
        }
      } catch (DbException e) {
        logSkipped(e, context);
        passing = e.code() == ErrorCode.DATA_INTEGRITY ? passing : e;
      }
    }
    if (passing != null) {
      throw passing;
    }
    return null;
  }

  private static @Nullable InvertedLists read(
      SegmentIndexMeta file, ObjectStore store, BuildContext context) {
    MemorySegment bytes = context.allocate(file.sizeBytes());
    store.readInto(file.path(), /* offset= */ 0, bytes);
    return VectorIndexFormat.openSharedLists(file.path(), bytes);
  }

  /// Returns null if the file is damaged, or has been deleted since the request was made.
  private static @Nullable InvertedLists tryRead(
      SegmentIndexMeta file, ObjectStore store, BuildContext context) {
    try {
      return file.path().isEmpty() ? null : read(file, store, context);
    } catch (DbException e) {
      logSkipped(e, context);
      return null;
    }
  }

  private static void logSkipped(DbException error, BuildContext context) {
    context.checkCancelled();
    LOG.atInfo()
        .addKeyValue("reason", error.getMessage())
        .log("an index build does without the lists of another file");
  }

  /// Describes what the build of `segment` has made of the offer.
  ListsMeta outcome(SealedSegment segment, VectorIndex built) {
    ListsMeta.Training training = offer.training();
    InvertedLists used =
        built instanceof ClusteredIndex codes && codes.lists().isShared() ? codes.lists() : null;
    if (lists == null && !offer.sources().isEmpty()) {
      // This makes a training due, after which the damaged files are rebuilt.
      return new ListsMeta(training, /* shared= */ false, /* newRows= */ training.rows());
    }
    // New lists that no file has are lost.
    if (lists == null || (used == null && !offer.sampled().isEmpty())) {
      return new ListsMeta(training.declined(), /* shared= */ false, /* newRows= */ 0);
    }
    long newRows = 0;
    for (int row = 0; row < segment.rows(); row++) {
      newRows += segment.rowTsAt(row) > training.ts().value() ? 1 : 0;
    }
    double weight =
        used == null ? MAX_WEIGHT : Math.clamp(lists.concentrationOf(used), 1, MAX_WEIGHT);
    return new ListsMeta(training, /* shared= */ used != null, (long) (weight * newRows));
  }
}
