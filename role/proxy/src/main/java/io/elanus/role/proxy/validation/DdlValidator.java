package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.wire.service.DdlRequest;

/// Validates the DDL requests whose checks need nothing but the request itself.
public final class DdlValidator {
  private DdlValidator() {}

  /// Validates the names and properties of a request. Request types without such checks are
  /// accepted.
  ///
  /// @throws DbException for the first violation
  public static void check(DdlRequest request) {
    switch (request) {
      case DdlRequest.CreateDatabase create -> NameValidator.checkDatabase(create.name());
      case DdlRequest.DropDatabase drop -> NameValidator.checkDatabase(drop.name());
      case DdlRequest.DropCollection drop -> NameValidator.checkCollection(drop.name());
      case DdlRequest.ReplaceCollection replace -> {
        NameValidator.checkCollection(replace.name());
        NameValidator.checkCollection(replace.successor());
      }
      case DdlRequest.UndropCollection undrop when !undrop.name().isEmpty() ->
          NameValidator.checkCollection(undrop.name());
      case DdlRequest.TruncateCollection truncate -> NameValidator.checkCollection(truncate.name());
      case DdlRequest.RenameCollection rename -> NameValidator.checkCollection(rename.newName());
      case DdlRequest.AlterCollection alter -> {
        NameValidator.checkCollection(alter.name());
        if (!alter.set().isEmpty() && !alter.deleteKeys().isEmpty()) {
          throw DbException.invalid("cannot provide both DeleteKeys and ExtraParams");
        }
        CollectionPropertyValidator.check(alter.set());
      }
      case DdlRequest.CreatePartition create -> {
        NameValidator.checkCollection(create.collection());
        NameValidator.checkPartition(create.partition(), /* strict= */ true);
      }
      case DdlRequest.DropPartition drop -> {
        NameValidator.checkCollection(drop.collection());
        NameValidator.checkPartition(drop.partition(), /* strict= */ true);
      }
      case DdlRequest.CreateAlias create -> {
        NameValidator.checkAlias(create.alias());
        NameValidator.checkCollection(create.collection());
      }
      case DdlRequest.AlterAlias alter -> {
        NameValidator.checkAlias(alter.alias());
        NameValidator.checkCollection(alter.collection());
      }
      case DdlRequest.DropAlias drop -> NameValidator.checkAlias(drop.alias());
      case DdlRequest.AlterIndex alter -> {
        if (alter.indexName().isEmpty()) {
          throw DbException.invalid("index name is empty");
        }
      }
      case DdlRequest.DropIndex drop -> NameValidator.checkCollection(drop.collection());
      case DdlRequest.FieldDrops drop -> NameValidator.checkCollection(drop.collection());
      case DdlRequest.Load load -> NameValidator.checkCollection(load.collection());
      case DdlRequest.Release release -> NameValidator.checkCollection(release.collection());
      case DdlRequest.Import job -> NameValidator.checkCollection(job.collection());
      case DdlRequest.Snapshots change -> SnapshotRequestValidator.check(change);
      case DdlRequest.CreateResourceGroup create -> NameValidator.checkResourceGroup(create.name());
      case DdlRequest.TransferNode transfer -> {
        NameValidator.checkResourceGroup(transfer.source());
        NameValidator.checkResourceGroup(transfer.target());
      }
      case DdlRequest.TransferReplica transfer -> {
        NameValidator.checkResourceGroup(transfer.source());
        NameValidator.checkResourceGroup(transfer.target());
      }
      default -> {}
    }
  }
}
