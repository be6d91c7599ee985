package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.CastPath;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.catalog.ChannelPlacer;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.resourcegroup.ResourceGroupViews;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.MigrationLock;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Dispatches DDL requests to their handlers and serves catalog reads from memory.
///
/// Thread-safe: DDL runs on the broadcaster's event loop, catalog reads on the calling thread.
final class CatalogServiceImpl implements CatalogService {
  private final Catalog catalog;
  private final DdlRunner runner;
  private final BooleanSupplier serving;
  private final Supplier<@Nullable String> fence;
  private final DatabaseDdl databases;
  private final CollectionDdl collections;
  private final AlterCollectionDdl alterations;
  private final DynamicKeyAdoption adoption;
  private final DropFieldDdl fieldDrops;
  private final FunctionDdl functions;
  private final WriteFences fences;
  private final PartitionDdl partitions;
  private final AliasDdl aliases;
  private final IndexDdl indexes;
  private final LoadDdl loads;
  private final RbacDdl access;
  private final RowPolicyDdl rowPolicies;
  private final RootPassword rootPassword;
  private final ResourceGroupViews groups;
  private final ResourceGroupDdl resourceGroups;
  private final ReplicationDdl replication;
  private final ImportDdl imports;
  private final SnapshotDdl snapshots;
  private final FileResourceDdl files;
  private final ImportCoord importCoord;
  private final DropRetention retention;
  private final VersionGate versions;
  private final Tso tso;

  /// The collaborators that [RootCoord] supplies.
  record Deps(
      RbacDdl access,
      RootPassword rootPassword,
      ReplicationDdl replication,
      ResourceGroupViews groups,
      ChannelPlacer placer,
      DataCoord dataCoord,
      ImportCoord importCoord,
      SnapshotDdl.Services snapshotServices,
      DropRetention retention,
      VersionGate versions) {}

  CatalogServiceImpl(
      Catalog catalog,
      DdlRunner runner,
      Deps deps,
      CoordConfig config,
      BooleanSupplier serving,
      Supplier<@Nullable String> fence) {
    this.retention = deps.retention();
    this.versions = deps.versions();
    this.tso = deps.snapshotServices().tso();
    this.fence = fence;
    this.catalog = catalog;
    this.runner = runner;
    this.serving = serving;
    this.groups = deps.groups();
    this.importCoord = deps.importCoord();
    this.loads = new LoadDdl(catalog, groups.manager());
    this.databases = new DatabaseDdl(catalog, loads, config);
    SnapshotDdl.Services services = deps.snapshotServices();
    this.files =
        new FileResourceDdl(
            catalog, runner, services.objects(), services.blocking(), services.tso());
    this.collections =
        new CollectionDdl(catalog, files, deps.placer(), retention, config, versions.stored());
    importCoord.dropFailedRestoresWith(this::dropById);
    this.alterations =
        new AlterCollectionDdl(catalog, files, loads, importCoord.admission(), versions.stored());
    this.adoption = new DynamicKeyAdoption(catalog, deps.dataCoord(), versions.stored());
    this.fieldDrops = new DropFieldDdl(catalog);
    this.functions = new FunctionDdl(catalog);
    this.fences = new WriteFences(catalog, runner);
    this.partitions = new PartitionDdl(catalog, config);
    this.aliases = new AliasDdl(catalog);
    this.indexes = new IndexDdl(catalog, config.indexes().forcesAutoIndex());
    this.resourceGroups =
        new ResourceGroupDdl(catalog, groups.manager(), config.limits().maxResourceGroups());
    this.access = deps.access();
    this.rowPolicies = new RowPolicyDdl(catalog, versions.stored());
    this.rootPassword = deps.rootPassword();
    this.replication = deps.replication();
    this.imports = new ImportDdl(catalog, runner, importCoord, services.objects().disk());
    this.snapshots =
        new SnapshotDdl(catalog, runner, deps.dataCoord(), collections, importCoord, services);
  }

  private CompletableFuture<DdlResponse> alterProperties(
      CallContext context, DdlRequest.AlterCollection request) {
    // New auto-generated keys must exceed those that another server gave the rows of a migration or
    // of an imported export. Both commands change one of these properties when they finish.
    boolean adoptsKeys =
        request.deleteKeys().contains(MigrationLock.PROPERTY)
            || request.deleteKeys().contains(PropertyKeys.ALLOW_INSERT_AUTO_ID)
            || request.set().containsKey(PropertyKeys.ALLOW_INSERT_AUTO_ID);
    CompletableFuture<Void> advanced = adoptsKeys ? tso.advanceIdsToNow() : Futures.done();
    return advanced.thenCompose(_ -> runner.run(context, request, alterations::alterProperties));
  }

  private CompletableFuture<DdlResponse> dropById(CallContext context, CollectionMeta target) {
    return runner.run(
        context,
        new DdlRequest.DropCollection(target.owner().databaseName(), target.name()),
        DdlScope.of(new DdlRequest.PurgeCollection(target.id())), // Locks by id, not by name.
        _ -> collections.drop(target.id()));
  }

  @Override
  public CompletableFuture<DdlResponse> ddl(CallContext context, DdlRequest request) {
    return callIfServing(() -> {
      // Verify early as well: imports, snapshots and new fields use their collection before locking
      // it.
      runner.verifyBindings(context.caller());
      rejectIfFenced(request);
      return adoption.check(context, request).thenCompose(_ -> dispatch(context, request));
    });
  }

  private CompletableFuture<DdlResponse> dispatch(CallContext context, DdlRequest request) {
    return switch (request) {
      case DdlRequest.FlushAll r ->
          runner.run(context, r, _ -> DdlPlan.change(new Message.FlushAll()));
      case DdlRequest.CreateDatabase r -> runner.run(context, r, databases::create);
      case DdlRequest.AlterDatabase r -> runner.run(context, r, databases::alter);
      case DdlRequest.DropDatabase r -> runner.run(context, r, databases::drop);
      case DdlRequest.CreateCollection r -> runner.run(context, r, collections::create);
      case DdlRequest.DropCollection r -> runner.run(context, r, collections::drop);
      case DdlRequest.ReplaceCollection r ->
          runner.run(context, r, _ -> collections.replace(r, importCoord));
      case DdlRequest.UndropCollection r -> runner.run(context, r, collections::undrop);
      case DdlRequest.PurgeCollection r -> runner.run(context, r, retention::purge);
      case DdlRequest.TruncateCollection r -> runner.run(context, r, collections::truncate);
      case DdlRequest.RenameCollection r -> runner.run(context, r, collections::rename);
      case DdlRequest.AlterCollection r -> alterProperties(context, r);
      case DdlRequest.AlterField r -> runner.run(context, r, alterations::alterField);
      case DdlRequest.AddField r -> runner.run(context, r, _ -> alterations.addField(r, adoption));
      case DdlRequest.AddStruct r -> runner.run(context, r, alterations::addStruct);
      case DdlRequest.FieldDrops r -> runner.run(context, r, fieldDrops::drop);
      case DdlRequest.Functions r -> runner.run(context, r, functions::alter);
      case DdlRequest.FenceWrites r -> fences.alter(context, r);
      case DdlRequest.CreatePartition r -> runner.run(context, r, partitions::create);
      case DdlRequest.DropPartition r -> runner.run(context, r, partitions::drop);
      case DdlRequest.CreateAlias r -> runner.run(context, r, aliases::create);
      case DdlRequest.AlterAlias r -> runner.run(context, r, aliases::alter);
      case DdlRequest.DropAlias r -> runner.run(context, r, aliases::drop);
      case DdlRequest.CreateIndex r -> runner.run(context, r, indexes::create);
      case DdlRequest.AlterIndex r -> runner.run(context, r, indexes::alter);
      case DdlRequest.DropIndex r -> runner.run(context, r, indexes::drop);
      case DdlRequest.Load r -> runner.run(context, r, loads::load);
      case DdlRequest.Release r -> runner.run(context, r, loads::release);
      case DdlRequest.UpdateCredential r ->
          rootPassword.check(r).thenCompose(_ -> runner.run(context, r, access::alter));
      case DdlRequest.Access r -> runner.run(context, r, access::alter);
      case DdlRequest.RowPolicies r -> runner.run(context, r, rowPolicies::alter);
      case DdlRequest.ResourceGroups r -> runner.run(context, r, resourceGroups::alter);
      case DdlRequest.TransferReplica r -> runner.run(context, r, resourceGroups::transfer);
      case DdlRequest.AddFileResource r -> files.add(context, r);
      case DdlRequest.RemoveFileResource r -> runner.run(context, r, files::remove);
      case DdlRequest.AlterReplication r -> replication.alter(context, r);
      case DdlRequest.Import r -> imports.start(context, r);
      case DdlRequest.EndImport r -> imports.end(context, r);
      case DdlRequest.Snapshots r -> snapshots.alter(context, r);
    };
  }

  /// A former primary accepts only what is needed to save its unreplicated writes, to protect them
  /// and to rejoin.
  private void rejectIfFenced(DdlRequest request) {
    String reason =
        switch (request) {
          case DdlRequest.AlterReplication _,
              DdlRequest.Access _,
              DdlRequest.RowPolicies _,
              DdlRequest.Load _,
              DdlRequest.Release _,
              DdlRequest.FlushAll _,
              DdlRequest.CreateSnapshot _,
              DdlRequest.DropSnapshot _ ->
              null;
          default -> fence.get();
        };
    if (reason != null) {
      throw DbException.withExactMessage(ErrorCode.UNEXPECTED, reason);
    }
  }

  private <T> CompletableFuture<T> callIfServing(Supplier<CompletableFuture<T>> call) {
    if (!serving.getAsBoolean()) {
      return CompletableFuture.failedFuture(
          DbException.withMessageSuffix(ErrorCode.SERVICE_NOT_READY, "coordinator is not serving"));
    }
    return Futures.call(call);
  }

  private <T> CompletableFuture<T> ifServing(Supplier<T> read) {
    return callIfServing(() -> CompletableFuture.completedFuture(read.get()));
  }

  private CollectionView view(CollectionMeta meta) {
    DatabaseMeta database = catalog.database(meta.owner().databaseName());
    return new CollectionView(
        meta,
        catalog.aliasesOf(meta.id()),
        database == null ? Map.of() : PropertyKeys.databaseQuotas(database.properties()),
        runner.budget().segmentDenial(meta.id()),
        fence.get(),
        importCoord.mayBeDropped(meta.id())
            || (importCoord.lacksRestoredRows(meta.id())
                && (WritePolicy.of(meta).readsRows() || RowSecurity.of(meta).isEnabled())),
        catalog.indexes(meta.id()).stream()
            .filter(index -> index.buildParams().containsKey(IndexParamKeys.JSON_CAST_FUNCTION))
            .map(index ->
                new CastPath(
                    index.fieldId(),
                    index.buildParams().getOrDefault(IndexParamKeys.JSON_PATH, "")))
            .toList());
  }

  @Override
  public CompletableFuture<CollectionView> collection(CallContext context, FindCollection request) {
    return ifServing(() -> view(find(request)))
        .thenCompose(view -> rereadIfFenced(context, request, view));
  }

  private CompletableFuture<CollectionView> rereadIfFenced(
      CallContext context, FindCollection request, CollectionView view) {
    CompletableFuture<Void> fence = fences.pending(view.meta().id());
    return fence == null
        ? CompletableFuture.completedFuture(view)
        : fence.thenCompose(_ -> collection(context, request));
  }

  private CollectionMeta find(FindCollection request) {
    String name = request.name();
    if (name != null) {
      return catalog.requireCollection(request.database(), name);
    }
    var id = request.id();
    CollectionMeta meta = id == null ? null : catalog.collection(id);
    if (meta == null) {
      throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", String.valueOf(id))
          .asInput();
    }
    return meta;
  }

  @Override
  public CompletableFuture<CollectionList> collections(
      CallContext context, ListCollections request) {
    return ifServing(() -> {
      DatabaseMeta database = catalog.requireDatabase(request.database());
      return new CollectionList(catalog.collectionsOf(database).stream().map(this::view).toList());
    });
  }

  @Override
  public CompletableFuture<CollectionIds> collectionIds(
      CallContext context, ListCollectionIds request) {
    return ifServing(() -> catalog.collections().stream().limit(request.limit()))
        .thenApply(found -> new CollectionIds(found.map(CollectionMeta::id).toList()));
  }

  @Override
  public CompletableFuture<DatabaseList> databases(CallContext context, ListDatabases request) {
    return ifServing(() -> new DatabaseList(catalog.databases()));
  }

  @Override
  public CompletableFuture<FileResourceList> fileResources(
      CallContext context, ListFileResources request) {
    return ifServing(() -> new FileResourceList(catalog.fileResources()));
  }

  @Override
  public CompletableFuture<FilePart> readFile(CallContext context, ReadFile request) {
    return callIfServing(() -> files.read(request));
  }

  @Override
  public CompletableFuture<ImportList> imports(CallContext context, FindImports request) {
    return callIfServing(() -> importCoord.list(context, request));
  }

  @Override
  public CompletableFuture<SnapshotExported> exportSnapshot(
      CallContext context, ExportSnapshot request) {
    return callIfServing(() -> snapshots.export(request));
  }

  @Override
  public CompletableFuture<ExportedCollection> exportedCollection(
      CallContext context, SnapshotExported export) {
    return callIfServing(() -> snapshots.readExport(export.uri()))
        .thenApply(snapshot -> new ExportedCollection(snapshot.collection(), snapshot.indexes()));
  }

  @Override
  public CompletableFuture<RestoreList> restores(CallContext context, FindImports request) {
    return callIfServing(() -> importCoord.restores(request));
  }

  @Override
  public CompletableFuture<SnapshotList> snapshots(CallContext context, FindSnapshots request) {
    return ifServing(() -> snapshots.list(request));
  }

  @Override
  public CompletableFuture<AliasView> alias(CallContext context, FindAlias request) {
    return ifServing(() -> {
      DatabaseMeta database = catalog.requireDatabase(request.database());
      AliasView found = aliasView(catalog.alias(database, request.alias()));
      if (found == null) {
        throw CatalogErrors.aliasNotFound(database.name(), request.alias());
      }
      return found;
    });
  }

  private @Nullable AliasView aliasView(@Nullable AliasMeta alias) {
    CollectionMeta target = alias == null ? null : catalog.collection(alias.collectionId());
    return alias == null || target == null ? null : new AliasView(alias, target.name());
  }

  @Override
  public CompletableFuture<AliasList> aliases(CallContext context, ListAliases request) {
    return ifServing(() -> {
      DatabaseMeta database = catalog.requireDatabase(request.database());
      String collectionName = request.collection();
      CollectionMeta filter =
          collectionName == null || collectionName.isEmpty()
              ? null
              : catalog.requireCollection(database.name(), collectionName);
      List<AliasView> found = new ArrayList<>();
      for (AliasMeta alias : catalog.aliases(database)) {
        AliasView view = aliasView(alias);
        if (view != null && (filter == null || filter.id().equals(alias.collectionId()))) {
          found.add(view);
        }
      }
      return new AliasList(found);
    });
  }

  @Override
  public CompletableFuture<RbacMeta> access(CallContext context, FindAccess request) {
    return callIfServing(rootPassword::effective);
  }

  @Override
  public CompletableFuture<PrincipalTags> principalTags(
      CallContext context, FindPrincipalTags request) {
    return ifServing(() -> catalog.principal(request.collectionId(), request.principal()));
  }

  @Override
  public CompletableFuture<PrincipalList> principals(CallContext context, ListPrincipals request) {
    return ifServing(() ->
        new PrincipalList(
            catalog.principals(request.collectionId()).stream()
                .map(PrincipalTags::principal)
                .toList()));
  }

  @Override
  public CompletableFuture<ResourceGroupList> resourceGroups(
      CallContext context, FindResourceGroups request) {
    return callIfServing(() -> groups.find(request.name()));
  }

  @Override
  public CompletableFuture<ReplicateConfig> replication(
      CallContext context, FindReplication request) {
    return ifServing(() -> catalog.replication().withoutTokens());
  }

  @Override
  public CompletableFuture<DroppedList> dropped(CallContext context, ListDropped request) {
    return ifServing(retention::list);
  }

  @Override
  public CompletableFuture<VersionStatus> version(CallContext context, FindVersion request) {
    return callIfServing(() -> versions.serve(request.raise()));
  }
}
