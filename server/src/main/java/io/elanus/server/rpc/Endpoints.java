package io.elanus.server.rpc;

import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.WalRetention;
import java.util.List;
import java.util.Map;

/// The table of internal RPCs, from which both servers and clients are built.
///
/// Immutable.
final class Endpoints {
  private static final List<Endpoint<TsoService, ?, ?>> TSO =
      List.of(
          new Endpoint<>(
              "TsoService/allocTimestamp",
              TsoService.AllocTimestamp.class,
              TsoService.TimestampRange.class,
              TsoService::allocTimestamp),
          new Endpoint<>(
              "TsoService/allocId",
              TsoService.AllocId.class,
              TsoService.IdRange.class,
              TsoService::allocId));

  private static final List<Endpoint<CatalogService, ?, ?>> CATALOG =
      List.of(
          new Endpoint<>(
              "CatalogService/ddl",
              DdlRequest.class,
              CatalogService.DdlResponse.class,
              CatalogService::ddl),
          new Endpoint<>(
              "CatalogService/collection",
              CatalogService.FindCollection.class,
              CatalogService.CollectionView.class,
              CatalogService::collection),
          new Endpoint<>(
              "CatalogService/collections",
              CatalogService.ListCollections.class,
              CatalogService.CollectionList.class,
              CatalogService::collections),
          new Endpoint<>(
              "CatalogService/databases",
              CatalogService.ListDatabases.class,
              CatalogService.DatabaseList.class,
              CatalogService::databases),
          new Endpoint<>(
              "CatalogService/alias",
              CatalogService.FindAlias.class,
              CatalogService.AliasView.class,
              CatalogService::alias),
          new Endpoint<>(
              "CatalogService/aliases",
              CatalogService.ListAliases.class,
              CatalogService.AliasList.class,
              CatalogService::aliases),
          new Endpoint<>(
              "CatalogService/access",
              CatalogService.FindAccess.class,
              RbacMeta.class,
              CatalogService::access),
          new Endpoint<>(
              "CatalogService/resourceGroups",
              CatalogService.FindResourceGroups.class,
              CatalogService.ResourceGroupList.class,
              CatalogService::resourceGroups),
          new Endpoint<>(
              "CatalogService/replication",
              CatalogService.FindReplication.class,
              ReplicateConfig.class,
              CatalogService::replication),
          new Endpoint<>(
              "CatalogService/fileResources",
              CatalogService.ListFileResources.class,
              CatalogService.FileResourceList.class,
              CatalogService::fileResources),
          new Endpoint<>(
              "CatalogService/readFile",
              CatalogService.ReadFile.class,
              CatalogService.FilePart.class,
              CatalogService::readFile),
          new Endpoint<>(
              "CatalogService/imports",
              CatalogService.FindImports.class,
              CatalogService.ImportList.class,
              CatalogService::imports),
          new Endpoint<>(
              "CatalogService/snapshots",
              CatalogService.FindSnapshots.class,
              CatalogService.SnapshotList.class,
              CatalogService::snapshots),
          new Endpoint<>(
              "CatalogService/exportSnapshot",
              CatalogService.ExportSnapshot.class,
              CatalogService.SnapshotExported.class,
              CatalogService::exportSnapshot),
          new Endpoint<>(
              "CatalogService/exportedCollection",
              CatalogService.SnapshotExported.class,
              CatalogService.ExportedCollection.class,
              CatalogService::exportedCollection),
          new Endpoint<>(
              "CatalogService/restores",
              CatalogService.FindImports.class,
              CatalogService.RestoreList.class,
              CatalogService::restores));

  private static final List<Endpoint<BroadcastService, ?, ?>> BROADCAST =
      List.of(
          new Endpoint<>(
              "BroadcastService/ack",
              BroadcastService.AckCopy.class,
              Done.class,
              BroadcastService::ack));

  private static final List<Endpoint<QuotaService, ?, ?>> QUOTA =
      List.of(
          new Endpoint<>(
              "QuotaService/acquire",
              QuotaService.AcquireTokens.class,
              QuotaService.Grants.class,
              QuotaService::acquire));

  private static final List<Endpoint<QueryCoordService, ?, ?>> QUERYCOORD =
      List.of(
          new Endpoint<>(
              "QueryCoordService/loadStatus",
              QueryCoordService.FindLoad.class,
              QueryCoordService.LoadStatus.class,
              QueryCoordService::loadStatus),
          new Endpoint<>(
              "QueryCoordService/shards",
              QueryCoordService.FindShards.class,
              QueryCoordService.ShardList.class,
              QueryCoordService::shards),
          new Endpoint<>(
              "QueryCoordService/loadedSegments",
              QueryCoordService.ListLoadedSegments.class,
              QueryCoordService.LoadedSegmentList.class,
              QueryCoordService::loadedSegments),
          new Endpoint<>(
              "QueryCoordService/balance",
              QueryCoordService.BalanceSegments.class,
              Done.class,
              QueryCoordService::balance),
          new Endpoint<>(
              "QueryCoordService/unservedShards",
              QueryCoordService.FindUnservedShards.class,
              QueryCoordService.UnservedShards.class,
              QueryCoordService::unservedShards));

  private static final List<Endpoint<StreamingService, ?, ?>> STREAMING =
      List.of(
          new Endpoint<>(
              "StreamingService/open",
              StreamingService.OpenChannel.class,
              StreamingService.ChannelOpened.class,
              StreamingService::open),
          new Endpoint<>(
              "StreamingService/close",
              StreamingService.CloseChannel.class,
              Done.class,
              StreamingService::close),
          new Endpoint<>(
              "StreamingService/openChannels",
              StreamingService.FindOpenChannels.class,
              StreamingService.OpenChannels.class,
              StreamingService::openChannels),
          new Endpoint<>(
              "StreamingService/append",
              StreamingService.AppendRequest.class,
              StreamingService.AppendResponse.class,
              StreamingService::append),
          new Endpoint<>(
              "StreamingService/unlockKeys",
              StreamingService.UnlockKeys.class,
              Done.class,
              StreamingService::unlockKeys),
          new Endpoint<>(
              "StreamingService/forgetBroadcast",
              StreamingService.ForgetBroadcast.class,
              Done.class,
              StreamingService::forgetBroadcast),
          new Endpoint<>(
              "StreamingService/unflushedSegments",
              StreamingService.FindUnflushedSegments.class,
              StreamingService.UnflushedSegments.class,
              StreamingService::unflushedSegments),
          new Endpoint<>(
              "StreamingService/pollLog",
              StreamingService.PollLog.class,
              StreamingService.LogState.class,
              StreamingService::pollLog),
          new Endpoint<>(
              "StreamingService/readLog",
              StreamingService.ReadLog.class,
              StreamingService.LogBatch.class,
              StreamingService::readLog),
          new Endpoint<>(
              "StreamingService/replicate",
              StreamingService.ReplicateEntries.class,
              Done.class,
              StreamingService::replicate));

  private static final List<Endpoint<ReplicationService, ?, ?>> REPLICATION =
      List.of(
          new Endpoint<>(
              "ReplicationService/call",
              ReplicationRequest.class,
              ReplicationResponse.class,
              ReplicationService::call));

  private static final List<Endpoint<WalRetention, ?, ?>> RETENTION =
      List.of(
          new Endpoint<>(
              "WalRetention/retained",
              WalRetention.FindRetained.class,
              WalRetention.Retained.class,
              WalRetention::retained));

  private static final List<Endpoint<DelegatorService, ?, ?>> DELEGATOR =
      List.of(
          new Endpoint<>(
              "DelegatorService/watch",
              DelegatorService.WatchShard.class,
              Done.class,
              DelegatorService::watch),
          new Endpoint<>(
              "DelegatorService/unwatch",
              DelegatorService.UnwatchShard.class,
              Done.class,
              DelegatorService::unwatch),
          new Endpoint<>(
              "DelegatorService/updateView",
              DelegatorService.UpdateView.class,
              Done.class,
              DelegatorService::updateView),
          new Endpoint<>(
              "DelegatorService/read",
              ReadRequest.class,
              ReadResponse.class,
              DelegatorService::read),
          new Endpoint<>(
              "DelegatorService/status",
              DelegatorService.FindShardStatus.class,
              DelegatorService.ShardStatus.class,
              DelegatorService::status));

  private static final List<Endpoint<DataNodeService, ?, ?>> DATANODE =
      List.of(
          new Endpoint<>(
              "DataNodeService/buildIndex",
              DataNodeService.BuildIndex.class,
              DataNodeService.IndexBuilt.class,
              DataNodeService::buildIndex),
          new Endpoint<>(
              "DataNodeService/checksumSegment",
              DataNodeService.RestoreSegment.Origin.class,
              DataNodeService.RowChecksum.class,
              DataNodeService::checksumSegment),
          new Endpoint<>(
              "DataNodeService/compact",
              DataNodeService.Compact.class,
              DataNodeService.Compacted.class,
              DataNodeService::compact),
          new Endpoint<>(
              "DataNodeService/matchDeletes",
              DataNodeService.MatchDeletes.class,
              DataNodeService.DeletesMatched.class,
              DataNodeService::matchDeletes),
          new Endpoint<>(
              "DataNodeService/checkFile",
              DataNodeService.CheckFile.class,
              DataNodeService.FileChecked.class,
              DataNodeService::checkFile),
          new Endpoint<>(
              "DataNodeService/importFile",
              DataNodeService.ImportFile.class,
              DataNodeService.FileImported.class,
              DataNodeService::importFile),
          new Endpoint<>(
              "DataNodeService/stopImport",
              DataNodeService.StopImport.class,
              Done.class,
              DataNodeService::stopImport),
          new Endpoint<>(
              "DataNodeService/fileProgress",
              DataNodeService.FindFileProgress.class,
              DataNodeService.FileProgress.class,
              DataNodeService::fileProgress),
          new Endpoint<>(
              "DataNodeService/restoreSegment",
              DataNodeService.RestoreSegment.class,
              DataNodeService.FileImported.class,
              DataNodeService::restoreSegment),
          new Endpoint<>(
              "DataNodeService/stampSegments",
              DataNodeService.StampSegments.class,
              DataNodeService.FileImported.class,
              DataNodeService::stampSegments));

  private static final List<Endpoint<ProxyCacheService, ?, ?>> PROXYCACHE =
      List.of(
          new Endpoint<>(
              "ProxyCacheService/invalidate",
              ProxyCacheService.InvalidateCache.class,
              Done.class,
              ProxyCacheService::invalidate));

  private static final List<Endpoint<DataCoordService, ?, ?>> DATACOORD =
      List.of(
          new Endpoint<>(
              "DataCoordService/flush",
              DataCoordService.FlushCollection.class,
              DataCoordService.FlushResponse.class,
              DataCoordService::flush),
          new Endpoint<>(
              "DataCoordService/flushState",
              DataCoordService.FindFlushState.class,
              DataCoordService.FlushState.class,
              DataCoordService::flushState),
          new Endpoint<>(
              "DataCoordService/countRows",
              DataCoordService.CountRows.class,
              DataCoordService.RowCount.class,
              DataCoordService::countRows),
          new Endpoint<>(
              "DataCoordService/pinReads",
              DataCoordService.PinReads.class,
              Done.class,
              DataCoordService::pinReads),
          new Endpoint<>(
              "DataCoordService/storedSizes",
              DataCoordService.ListStoredSizes.class,
              DataCoordService.StoredSizes.class,
              DataCoordService::storedSizes),
          new Endpoint<>(
              "DataCoordService/segments",
              DataCoordService.ListSegments.class,
              DataCoordService.SegmentList.class,
              DataCoordService::segments),
          new Endpoint<>(
              "DataCoordService/indexes",
              DataCoordService.ListIndexes.class,
              DataCoordService.IndexList.class,
              DataCoordService::indexes),
          new Endpoint<>(
              "DataCoordService/compact",
              DataCoordService.CompactCollection.class,
              DataCoordService.CompactionStarted.class,
              DataCoordService::compact),
          new Endpoint<>(
              "DataCoordService/compactionStatus",
              DataCoordService.FindCompaction.class,
              DataCoordService.CompactionStatus.class,
              DataCoordService::compactionStatus),
          new Endpoint<>(
              "DataCoordService/reportFlushed",
              SegmentMeta.class,
              Done.class,
              DataCoordService::reportFlushed),
          new Endpoint<>(
              "DataCoordService/reportDelta",
              DeltaLogMeta.class,
              Done.class,
              DataCoordService::reportDelta),
          new Endpoint<>(
              "DataCoordService/reportCheckpoint",
              DataCoordService.ChannelCheckpoint.class,
              Done.class,
              DataCoordService::reportCheckpoint),
          new Endpoint<>(
              "DataCoordService/channelRecovery",
              DataCoordService.FindChannelRecovery.class,
              DataCoordService.ChannelRecovery.class,
              DataCoordService::channelRecovery));

  private static final List<Endpoint<QueryNodeService, ?, ?>> QUERYNODE =
      List.of(
          new Endpoint<>(
              "QueryNodeService/load",
              QueryNodeService.LoadSegment.class,
              QueryNodeService.SegmentLoaded.class,
              QueryNodeService::load),
          new Endpoint<>(
              "QueryNodeService/release",
              QueryNodeService.ReleaseSegments.class,
              Done.class,
              QueryNodeService::release),
          new Endpoint<>(
              "QueryNodeService/segments",
              QueryNodeService.ListHeldSegments.class,
              QueryNodeService.HeldSegments.class,
              QueryNodeService::segments),
          new Endpoint<>(
              "QueryNodeService/applyDeletes",
              QueryNodeService.ApplyDeletes.class,
              Done.class,
              QueryNodeService::applyDeletes),
          new Endpoint<>(
              "QueryNodeService/search",
              QueryNodeService.SearchSegments.class,
              QueryNodeService.SegmentHits.class,
              QueryNodeService::search),
          new Endpoint<>(
              "QueryNodeService/query",
              QueryNodeService.QuerySegments.class,
              QueryNodeService.SegmentRows.class,
              QueryNodeService::query),
          new Endpoint<>(
              "QueryNodeService/countTerms",
              QueryNodeService.CountSegmentTerms.class,
              QueryNodeService.SegmentTerms.class,
              QueryNodeService::countTerms),
          new Endpoint<>(
              "QueryNodeService/fetch",
              QueryNodeService.FetchRows.class,
              QueryNodeService.FetchedRows.class,
              QueryNodeService::fetch));

  private static final List<Endpoint<NodeService, ?, ?>> NODE =
      List.of(
          new Endpoint<>(
              "NodeService/describe",
              NodeService.DescribeNode.class,
              NodeService.NodeReport.class,
              NodeService::describe),
          new Endpoint<>(
              "NodeService/inspect",
              NodeService.Inspect.class,
              NodeService.Inspection.class,
              NodeService::inspect));

  /// The endpoints of each `wire.service` interface.
  static final Map<Class<?>, List<? extends Endpoint<?, ?, ?>>> ALL =
      Map.ofEntries(
          Map.entry(TsoService.class, TSO),
          Map.entry(CatalogService.class, CATALOG),
          Map.entry(BroadcastService.class, BROADCAST),
          Map.entry(QuotaService.class, QUOTA),
          Map.entry(ReplicationService.class, REPLICATION),
          Map.entry(WalRetention.class, RETENTION),
          Map.entry(QueryCoordService.class, QUERYCOORD),
          Map.entry(StreamingService.class, STREAMING),
          Map.entry(DelegatorService.class, DELEGATOR),
          Map.entry(DataNodeService.class, DATANODE),
          Map.entry(ProxyCacheService.class, PROXYCACHE),
          Map.entry(DataCoordService.class, DATACOORD),
          Map.entry(QueryNodeService.class, QUERYNODE),
          Map.entry(NodeService.class, NODE));

  private Endpoints() {}

  /// Returns the endpoints of `service`.
  @SuppressWarnings("unchecked") // Each list matches the type of its key.
  static <S> List<Endpoint<S, ?, ?>> of(Class<S> service) {
    List<? extends Endpoint<?, ?, ?>> calls = ALL.get(service);
    if (calls == null) {
      throw new IllegalArgumentException(service + " is not an internal service");
    }
    return (List<Endpoint<S, ?, ?>>) calls;
  }
}
