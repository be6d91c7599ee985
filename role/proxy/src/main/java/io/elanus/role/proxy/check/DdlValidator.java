package io.elanus.role.proxy.check;

import io.elanus.base.error.DbException;
import io.elanus.wire.service.DdlRequest;

/// Validates the DDL requests whose checks need nothing but the request itself.
///
/// Thread-safe: stateless.
public final class DdlValidator {
  private DdlValidator() {}

  /// Checks that need nothing but the request.
  public static void checkForm(DdlRequest request) {
    switch (request) {
      case DdlRequest.CreateDatabase create -> Names.database(create.name());
      case DdlRequest.DropDatabase drop -> Names.database(drop.name());
      case DdlRequest.DropCollection drop -> Names.collection(drop.name());
      case DdlRequest.TruncateCollection truncate -> Names.collection(truncate.name());
      case DdlRequest.RenameCollection rename -> Names.collection(rename.newName());
      case DdlRequest.AlterCollection alter -> {
        Names.collection(alter.name());
        if (!alter.set().isEmpty() && !alter.deleteKeys().isEmpty()) {
          throw DbException.invalid("cannot provide both DeleteKeys and ExtraParams");
        }
        PropertyRules.check(alter.set());
      }
      case DdlRequest.CreatePartition create -> {
        Names.collection(create.collection());
        Names.partition(create.partition(), true);
      }
      case DdlRequest.DropPartition drop -> {
        Names.collection(drop.collection());
        Names.partition(drop.partition(), true);
      }
      case DdlRequest.CreateAlias create -> {
        Names.alias(create.alias());
        Names.collection(create.collection());
      }
      case DdlRequest.AlterAlias alter -> {
        Names.alias(alter.alias());
        Names.collection(alter.collection());
      }
      case DdlRequest.DropAlias drop -> Names.alias(drop.alias());
      case DdlRequest.AlterIndex alter -> {
        if (alter.indexName().isEmpty()) {
          throw DbException.invalid("index name is empty");
        }
      }
      case DdlRequest.DropIndex drop -> Names.collection(drop.collection());
      case DdlRequest.FieldDrops drop -> Names.collection(drop.collection());
      case DdlRequest.Load load -> Names.collection(load.collection());
      case DdlRequest.Release release -> Names.collection(release.collection());
      case DdlRequest.Import started -> Names.collection(started.collection());
      case DdlRequest.Snapshots change -> SnapshotRules.check(change);
      case DdlRequest.CreateResourceGroup create -> Names.resourceGroup(create.name());
      case DdlRequest.TransferNode transfer -> {
        Names.resourceGroup(transfer.source());
        Names.resourceGroup(transfer.target());
      }
      case DdlRequest.TransferReplica transfer -> {
        Names.resourceGroup(transfer.source());
        Names.resourceGroup(transfer.target());
      }
      default -> {}
    }
  }
}
