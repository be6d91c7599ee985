package io.elanus.wire.service;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A change of the catalog, checked in form by the proxy and against the catalog by the
/// coordinator. Names may be aliases where the contract says so.
///
/// Immutable.
public sealed interface DdlRequest {
  record CreateDatabase(String name, Map<String, String> properties) implements DdlRequest {}

  /// `set` and `deleteKeys` are not both filled.
  record AlterDatabase(String name, Map<String, String> set, List<String> deleteKeys)
      implements DdlRequest {}

  record DropDatabase(String name) implements DdlRequest {}

  /// Field ids in `schema` are ignored and assigned by the coordinator. `partitions` is 0 without a
  /// partition key.
  record CreateCollection(
      String database, CollectionSchema schema, int shards, int partitions, Options options)
      implements DdlRequest {
    public record Options(ConsistencyLevel consistency, Map<String, String> properties) {}
  }

  record DropCollection(String database, String name) implements DdlRequest {}

  /// Deletes all rows; schema, indexes and load stay.
  record TruncateCollection(String database, String name) implements DdlRequest {}

  record RenameCollection(String database, String name, String newDatabase, String newName)
      implements DdlRequest {}

  record AlterCollection(
      String database, String name, Map<String, String> set, List<String> deleteKeys)
      implements DdlRequest {}

  record AlterField(
      String database,
      String collection,
      String field,
      Map<String, String> set,
      List<String> deleteKeys)
      implements DdlRequest {}

  /// Fields come to a collection, or leave it.
  sealed interface FieldChanges extends DdlRequest {
    String database();

    String collection();
  }

  record AddField(String database, String collection, FieldSchema field) implements FieldChanges {}

  /// An array of structs, which may be null, with the fields that its members are stored as.
  record AddStruct(
      String database, String collection, StructSchema struct, List<FieldSchema> members)
      implements FieldChanges {
    public AddStruct {
      members = List.copyOf(members);
    }
  }

  /// Fields leave a collection, with all that is stored of them and their indexes.
  sealed interface FieldDrops extends FieldChanges {}

  /// A field or an array of structs: by its `name`, or by its `id` when that is null.
  record DropField(String database, String collection, @Nullable String name, @Nullable FieldId id)
      implements FieldDrops {}

  /// A function, and the fields that it computes.
  record DropFunctionFields(String database, String collection, String function)
      implements FieldDrops {}

  /// A change of a collection's functions.
  sealed interface Functions extends DdlRequest {
    String database();

    String collection();
  }

  record AddFunction(String database, String collection, FunctionSchema function)
      implements Functions {}

  /// A function that doesn't embed texts, with the field that it fills, of old rows too, and that
  /// field's index.
  record AddFunctionField(FieldSchema field, FunctionSchema function, CreateIndex index)
      implements Functions {
    @Override
    public String database() {
      return index.database();
    }

    @Override
    public String collection() {
      return index.collection();
    }
  }

  /// `function` takes the place of the one of its name.
  record AlterFunction(String database, String collection, FunctionSchema function)
      implements Functions {}

  record DropFunction(String database, String collection, String name) implements Functions {}

  record CreatePartition(String database, String collection, String partition)
      implements DdlRequest {}

  record DropPartition(String database, String collection, String partition)
      implements DdlRequest {}

  record CreateAlias(String database, String collection, String alias) implements DdlRequest {}

  record AlterAlias(String database, String collection, String alias) implements DdlRequest {}

  record DropAlias(String database, String alias) implements DdlRequest {}

  /// `userParams` as given by the client, flattened; `buildParams` after AUTOINDEX and defaults,
  /// made by the proxy. An empty `indexName` means the default name.
  record CreateIndex(
      String database,
      String collection,
      String field,
      String indexName,
      Map<String, String> userParams,
      Map<String, String> buildParams)
      implements DdlRequest {}

  record AlterIndex(
      String database,
      String collection,
      String indexName,
      Map<String, String> set,
      List<String> deleteKeys)
      implements DdlRequest {}

  record DropIndex(String database, String collection, String indexName) implements DdlRequest {}

  /// Seals every growing segment of the cluster.
  record FlushAll() implements DdlRequest {}

  /// Empty `partitions` means the whole collection; `replicas` 0 and empty `groups` mean the
  /// default. `groups` are resource groups: one for all replicas, or one for each.
  record Load(
      String database,
      String collection,
      List<String> partitions,
      int replicas,
      List<String> groups,
      List<String> fields)
      implements DdlRequest {
    /// Where replicas are by default.
    public Load(
        String database,
        String collection,
        List<String> partitions,
        int replicas,
        List<String> fields) {
      this(database, collection, partitions, replicas, List.of(), fields);
    }
  }

  /// Moves `replicas` replicas of a loaded collection from one resource group to another.
  record TransferReplica(
      String database, String collection, String source, String target, int replicas)
      implements DdlRequest {}

  /// Empty `partitions` means the whole collection.
  record Release(String database, String collection, List<String> partitions)
      implements DdlRequest {}

  /// A change of who may log in, and of who may do what.
  sealed interface Access extends DdlRequest {}

  /// Passwords come as their [io.elanus.base.secret.Bcrypt].
  record CreateCredential(String username, String passwordHash, String description)
      implements Access {}

  /// What is null stays as it is.
  record UpdateCredential(
      String username, @Nullable String passwordHash, @Nullable String description)
      implements Access {
    /// Returns a request that changes nothing. It only fetches the response of an earlier password
    /// change under the same idempotency key.
    public static UpdateCredential replayOnly(String username, @Nullable String description) {
      return new UpdateCredential(username, "", description);
    }
  }

  record DeleteCredential(String username) implements Access {}

  record CreateRole(String role, String description) implements Access {}

  record AlterRole(String role, String description) implements Access {}

  /// With `force` also one that has grants.
  record DropRole(String role, boolean force) implements Access {}

  /// Gives the user a role, or takes it away.
  record OperateUserRole(String username, String role, boolean add) implements Access {}

  /// Grants or revokes. `typed` is what the contract calls the first version: the client says the
  /// object's type, and groups can't be granted.
  record OperatePrivilege(GrantMeta grant, boolean typed, boolean revoke) implements Access {}

  record CreatePrivilegeGroup(String group) implements Access {}

  record DropPrivilegeGroup(String group) implements Access {}

  /// Adds privileges to a group, or takes them out.
  record OperatePrivilegeGroup(String group, List<String> privileges, boolean add)
      implements Access {}

  /// Adds what a backup holds, all or nothing.
  record RestoreRBAC(
      List<UserMeta> users,
      List<RoleMeta> roles,
      List<GrantMeta> grants,
      List<PrivilegeGroupMeta> groups)
      implements Access {
    public boolean isEmpty() {
      return users.isEmpty() && roles.isEmpty() && grants.isEmpty() && groups.isEmpty();
    }
  }

  /// A change of resource groups.
  sealed interface ResourceGroups extends DdlRequest {}

  record CreateResourceGroup(String name, ResourceGroupMeta.Config config)
      implements ResourceGroups {}

  /// New configurations by name, all at once.
  record UpdateResourceGroups(Map<String, ResourceGroupMeta.Config> configs)
      implements ResourceGroups {}

  record DropResourceGroup(String name) implements ResourceGroups {}

  /// Lets `target` ask for `nodes` nodes more, and `source` for as many less.
  record TransferNode(String source, String target, int nodes) implements ResourceGroups {}

  /// A change of the files that analyzers use.
  sealed interface FileResources extends DdlRequest {}

  /// Takes what lies at `path` of the object store now.
  record AddFileResource(String name, String path) implements FileResources {}

  record RemoveFileResource(String name) implements FileResources {}

  /// Replaces the whole replication of clusters by `config`. With `forcePromote` a secondary
  /// cluster becomes primary without the one that it copies; `config` then names it alone.
  record AlterReplication(ReplicateConfig config, boolean forcePromote) implements DdlRequest {}

  /// Rows of files into a collection, by a job that goes on after the answer. An empty `partition`
  /// means the default one, or those that a partition key chooses. Each of `files` is a unit (see
  /// `ImportFileFormat`).
  record Import(
      String database,
      String collection,
      String partition,
      List<List<String>> files,
      Map<String, String> options)
      implements DdlRequest {}

  /// Something with the snapshots of a collection, which has their names to itself.
  sealed interface Snapshots extends DdlRequest {}

  /// Keeps the collection as it is now.
  record CreateSnapshot(String database, String collection, String name, String description)
      implements Snapshots {}

  record DropSnapshot(String database, String collection, String name) implements Snapshots {}

  /// Keeps the snapshot from being dropped for `ttlSeconds`; 0 for no end.
  record PinSnapshotData(String database, String collection, String name, long ttlSeconds)
      implements Snapshots {}

  record UnpinSnapshotData(long pinId) implements Snapshots {}

  /// Makes collection `target` of the snapshot, by a job that goes on after the answer.
  record RestoreSnapshot(
      String database, String collection, String name, String targetDatabase, String target)
      implements Snapshots {}

  /// The same with a snapshot that was exported; `uri` is what the export answered.
  record RestoreExternalSnapshot(String uri, String targetDatabase, String target)
      implements Snapshots {}

  /// Brings in the rows of an import with option `auto_commit` = `false`, or gives it up.
  record EndImport(long jobId, boolean commit) implements DdlRequest {}
}
