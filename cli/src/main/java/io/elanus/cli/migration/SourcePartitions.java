package io.elanus.cli.migration;

import io.elanus.base.error.ErrorCode;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.proto.common.LoadState;
import io.elanus.wire.proto.milvus.GetLoadStateRequest;
import io.elanus.wire.proto.milvus.ShowPartitionsRequest;
import io.elanus.wire.proto.milvus.ShowPartitionsResponse;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/// The partitions that a pass reads. The source of an ordinary pass is in use, so a partition that
/// is released, dropped or created again meanwhile is left to the next pass.
///
/// Not thread-safe.
final class SourcePartitions {
  private final RemoteCollection source;
  private final CollectionDefinition definition;
  private final Terminal terminal;
  private final boolean maySkip;
  private final Map<String, Long> initialIds;
  private final Set<String> skipped = new HashSet<>();

  /// Notes the ids of the partitions, so it must precede the snapshot that the pass reads.
  SourcePartitions(
      RemoteCollection source,
      CollectionDefinition definition,
      Terminal terminal,
      boolean isFinal) {
    this.source = source;
    this.definition = definition;
    this.terminal = terminal;
    this.maySkip = !isFinal && !definition.partitions().isEmpty();
    this.initialIds = maySkip ? ids() : Map.of();
  }

  RemoteCollection source() {
    return source;
  }

  /// Calls [#read] for each of [CollectionDefinition#scanUnits].
  void forEach(Consumer<String> reader) {
    definition.scanUnits().forEach(partition -> read(partition, () -> reader.accept(partition)));
  }

  /// Runs `reader` unless the partition is skipped. If that fails because the partition is gone, it
  /// is skipped from then on.
  void read(String partition, Runnable reader) {
    if (skipped.contains(partition)) {
      return;
    }
    try {
      reader.run();
    } catch (CommandException e) {
      if (!maySkip || !e.isResponse() || !isGone(partition)) {
        throw e;
      }
      skipped.add(partition);
      terminal.note(
          "warning: the partition %s of %s was released or dropped, and is left to the next pass"
              .formatted(partition, source));
    }
  }

  boolean hasSkipped() {
    return !skipped.isEmpty();
  }

  private boolean isGone(String partition) {
    Migration.checkSameCollection(source, definition);
    // In this order, a partition that is released, dropped and created again fails one check.
    if (!isLoaded(partition)) {
      return true;
    }
    Long id = ids().get(partition);
    return id == null || !id.equals(initialIds.get(partition));
  }

  private boolean isLoaded(String partition) {
    GetLoadStateRequest request =
        GetLoadStateRequest.newBuilder()
            .setDbName(source.database())
            .setCollectionName(source.name())
            .addPartitionNames(partition)
            .build();
    try {
      return source.client().call(source.database(), stub -> stub.getLoadState(request)).getState()
          == LoadState.LoadStateLoaded;
    } catch (CommandException e) {
      if (e.is(ErrorCode.PARTITION_NOT_FOUND) || !ids().containsKey(partition)) {
        return false;
      }
      throw e;
    }
  }

  private Map<String, Long> ids() {
    ShowPartitionsRequest request =
        ShowPartitionsRequest.newBuilder()
            .setDbName(source.database())
            .setCollectionName(source.name())
            .build();
    ShowPartitionsResponse shown =
        source.client().call(source.database(), stub -> stub.showPartitions(request));
    Map<String, Long> ids = new HashMap<>();
    for (int i = 0; i < shown.getPartitionNamesCount(); i++) {
      ids.put(shown.getPartitionNames(i), shown.getPartitionIDs(i));
    }
    return ids;
  }
}
