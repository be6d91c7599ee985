package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.ModelId;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.meta.UserMeta;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A request to change the catalog. The proxy validates its syntax, and the coordinator validates
/// it against the catalog.
///
/// Objects are identified by name. Throughout, `database` is a database name and `collection` is
/// the name of a collection in it, or an alias for the operations where Milvus accepts one.
///
/// The records' simple names are RPC type tags and metric labels, and their JSON is hashed for
/// idempotency, so neither the names nor the order of components may change.
///
/// Immutable.
public sealed interface DdlRequest {
  /// Creates the database `name` with the initial `properties`.
  record CreateDatabase(String name, Map<String, String> properties) implements DdlRequest {}

  /// Changes the properties of a database.
  ///
  /// @param name the database to alter
  /// @param set the properties to add or replace
  /// @param deleteKeys the properties to remove; mutually exclusive with `set`
  record AlterDatabase(String name, Map<String, String> set, List<String> deleteKeys)
      implements DdlRequest {}

  /// Drops the database `name`, which must have no collections.
  record DropDatabase(String name) implements DdlRequest {}

  /// Creates a collection.
  ///
  /// @param schema includes the collection name. Its field ids are ignored; the coordinator assigns
  ///   them.
  /// @param shards the number of VChannels
  /// @param partitions the number of partition key buckets; 0 for the default or without a
  ///   partition key
  /// @param options the settings outside the schema
  record CreateCollection(
      String database, CollectionSchema schema, int shards, int partitions, Options options)
      implements DdlRequest {
    /// The default `consistency` level of reads and the initial collection `properties`.
    public record Options(ConsistencyLevel consistency, Map<String, String> properties) {}
  }

  /// Drops the collection `name` and its data.
  record DropCollection(String database, String name) implements DdlRequest {}

  /// Restores the retained collection `id` as `name` in `database`. Either may be empty to use the
  /// former one.
  record UndropCollection(CollectionId id, String database, String name) implements DdlRequest {}

  /// Erases the retained collection `id`.
  record PurgeCollection(CollectionId id) implements DdlRequest {}

  /// Deletes all rows of the collection `name`, keeping its schema, indexes and load state.
  record TruncateCollection(String database, String name) implements DdlRequest {}

  /// Atomically drops the collection `name`, and gives its name, aliases and grants to the
  /// collection `successor`.
  record ReplaceCollection(String database, String name, String successor) implements DdlRequest {}

  /// Renames the collection `name` to `newName` in `newDatabase`. Its id does not change.
  record RenameCollection(String database, String name, String newDatabase, String newName)
      implements DdlRequest {}

  /// Changes the properties of a collection.
  ///
  /// @param name the collection to alter
  /// @param set the properties to add or replace
  /// @param deleteKeys the properties to remove; mutually exclusive with `set`
  record AlterCollection(
      String database, String name, Map<String, String> set, List<String> deleteKeys)
      implements DdlRequest {}

  /// Changes the type parameters or the description of a field.
  ///
  /// @param field the name of a field or struct
  /// @param set the parameters to add or replace
  /// @param deleteKeys the parameters to remove
  record AlterField(
      String database,
      String collection,
      String field,
      Map<String, String> set,
      List<String> deleteKeys)
      implements DdlRequest {}

  /// A request that adds or drops fields.
  sealed interface FieldChanges extends DdlRequest {
    /// Returns the name of the collection's database.
    String database();

    /// Returns the name or alias of the collection to alter.
    String collection();
  }

  /// Adds `field`. Existing rows read as its default value or as null.
  record AddField(String database, String collection, FieldSchema field) implements FieldChanges {}

  /// Adds the nullable array of structs `struct`, which is stored as the fields `members`.
  record AddStruct(
      String database, String collection, StructSchema struct, List<FieldSchema> members)
      implements FieldChanges {
    public AddStruct {
      members = List.copyOf(members);
    }
  }

  /// A request that drops fields, including their data and indexes.
  sealed interface FieldDrops extends FieldChanges {}

  /// Drops a field or an array of structs.
  ///
  /// @param name the field's name, or null to select it by id
  /// @param id used only if `name` is null
  record DropField(String database, String collection, @Nullable String name, @Nullable FieldId id)
      implements FieldDrops {}

  /// Drops the named `function` and its output fields.
  record DropFunctionFields(String database, String collection, String function)
      implements FieldDrops {}

  /// A request that changes the functions of a collection.
  sealed interface Functions extends DdlRequest {
    /// Returns the name of the collection's database.
    String database();

    /// Returns the name or alias of the collection to alter.
    String collection();
  }

  /// Adds `function`, whose input and output fields must exist.
  record AddFunction(String database, String collection, FunctionSchema function)
      implements Functions {}

  /// Adds a function together with its output field, which is also computed for existing rows.
  ///
  /// @param field the new output field
  /// @param function must not be a text embedding function
  /// @param index the index of the new field; also identifies the collection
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

  /// Records `model` in `function`, unless the collection no longer has exactly that function.
  record PinModel(String database, String collection, FunctionSchema function, ModelId model)
      implements Functions {}

  /// Replaces the function of the same name with `function`.
  record AlterFunction(String database, String collection, FunctionSchema function)
      implements Functions {}

  /// Makes the inserts of a collection wait, so that its rows can be counted before a function
  /// changes. When it returns, every earlier insert is in the WAL or will be retried. The fence
  /// lasts until the call's deadline, or until a call with the same request id sets `lift`. Only
  /// proxies send it, for an empty collection, whose other requests wait as well.
  record FenceWrites(String database, String collection, boolean lift) implements DdlRequest {}

  /// Drops the function `name` and keeps its output fields.
  record DropFunction(String database, String collection, String name) implements Functions {}

  /// Creates the named `partition`.
  record CreatePartition(String database, String collection, String partition)
      implements DdlRequest {}

  /// Drops the named `partition` and its rows.
  record DropPartition(String database, String collection, String partition)
      implements DdlRequest {}

  /// Creates `alias` for a collection.
  record CreateAlias(String database, String collection, String alias) implements DdlRequest {}

  /// Points the existing `alias` to another collection.
  record AlterAlias(String database, String collection, String alias) implements DdlRequest {}

  /// Drops `alias` without affecting its collection.
  record DropAlias(String database, String alias) implements DdlRequest {}

  /// Defines an index, which is then built asynchronously.
  ///
  /// @param field the name of the field to index
  /// @param indexName empty for the default name
  /// @param userParams the client's parameters, flattened
  /// @param buildParams the effective parameters, after the proxy resolved AUTOINDEX and defaults
  record CreateIndex(
      String database,
      String collection,
      String field,
      String indexName,
      Map<String, String> userParams,
      Map<String, String> buildParams)
      implements DdlRequest {}

  /// Adds or replaces the properties `set`, or removes `deleteKeys`, on the index `indexName`.
  record AlterIndex(
      String database,
      String collection,
      String indexName,
      Map<String, String> set,
      List<String> deleteKeys)
      implements DdlRequest {}

  /// Drops the index `indexName`.
  record DropIndex(String database, String collection, String indexName) implements DdlRequest {}

  /// Seals every growing segment of the cluster.
  record FlushAll() implements DdlRequest {}

  /// Starts loading a collection or some of its partitions.
  ///
  /// @param partitions partition names; empty for the whole collection
  /// @param replicas the number of replicas, or 0 for the default
  /// @param groups one resource group for all replicas, one per replica, or empty for the default
  /// @param fields the names of the fields to load; empty for all
  record Load(
      String database,
      String collection,
      List<String> partitions,
      int replicas,
      List<String> groups,
      List<String> fields)
      implements DdlRequest {
    /// Creates a request that uses the default resource groups.
    public Load(
        String database,
        String collection,
        List<String> partitions,
        int replicas,
        List<String> fields) {
      this(database, collection, partitions, replicas, List.of(), fields);
    }
  }

  /// Moves a number of `replicas` of a loaded collection from the resource group `source` to
  /// `target`.
  record TransferReplica(
      String database, String collection, String source, String target, int replicas)
      implements DdlRequest {}

  /// Unloads the named `partitions`, or the whole collection if the list is empty.
  record Release(String database, String collection, List<String> partitions)
      implements DdlRequest {}

  /// A request that changes users, roles or privileges.
  sealed interface Access extends DdlRequest {}

  /// Creates a user.
  ///
  /// @param username must not exist yet
  /// @param passwordHash the bcrypt hash; the plaintext password never leaves the proxy
  /// @param description free text
  record CreateCredential(String username, String passwordHash, String description)
      implements Access {}

  /// Changes a user.
  ///
  /// @param username an existing user
  /// @param passwordHash the new bcrypt hash, or null to keep the password
  /// @param description the new description, or null to keep it
  record UpdateCredential(
      String username, @Nullable String passwordHash, @Nullable String description)
      implements Access {
    /// Returns a request that changes nothing. It only fetches the response of an earlier password
    /// change under the same idempotency key.
    public static UpdateCredential replayOnly(String username, @Nullable String description) {
      // The empty hash marks the request as a replay.
      return new UpdateCredential(username, "", description);
    }
  }

  /// Deletes the user `username`.
  record DeleteCredential(String username) implements Access {}

  /// Creates `role` with a free-text `description` and no grants.
  record CreateRole(String role, String description) implements Access {}

  /// Replaces the `description` of `role`.
  record AlterRole(String role, String description) implements Access {}

  /// Drops `role`, which must have no grants unless `force` is set.
  record DropRole(String role, boolean force) implements Access {}

  /// Grants `role` to the user `username` if `add` is set, and revokes it otherwise.
  record OperateUserRole(String username, String role, boolean add) implements Access {}

  /// Grants or revokes a privilege.
  ///
  /// @param grant the role, object and privilege
  /// @param typed true for Milvus's v1 API, in which the client supplies the object type and cannot
  ///   grant privilege groups
  /// @param revoke true to revoke, false to grant
  record OperatePrivilege(GrantMeta grant, boolean typed, boolean revoke) implements Access {}

  /// Creates the empty custom privilege group named `group`.
  record CreatePrivilegeGroup(String group) implements Access {}

  /// Drops the custom privilege group named `group`.
  record DropPrivilegeGroup(String group) implements Access {}

  /// Adds `privileges` to `group` if `add` is set, and removes them otherwise.
  record OperatePrivilegeGroup(String group, List<String> privileges, boolean add)
      implements Access {}

  /// Atomically adds the `users`, `roles`, `grants` and privilege `groups` of an RBAC backup.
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

  /// A request that changes the row policies of a collection, or the tags of its principals.
  sealed interface RowPolicies extends DdlRequest {
    /// Returns the name of the collection's database.
    String database();

    /// Returns the name or alias of the collection.
    String collection();
  }

  /// Adds `policy`, or with `replaces`, puts it in the place of the one with its name.
  record PutRowPolicy(String database, String collection, RowPolicy policy, boolean replaces)
      implements RowPolicies {}

  /// Drops the policy `name`, if it exists.
  record DropRowPolicy(String database, String collection, String name) implements RowPolicies {}

  /// Adds or overwrites `tags` of `principal`, whose values are JSON text.
  record SetPrincipalTags(
      String database, String collection, String principal, Map<String, String> tags)
      implements RowPolicies {}

  /// Deletes the tags of `principal` that have the `keys`, or all if there are no keys.
  record DeletePrincipalTags(
      String database, String collection, String principal, List<String> keys)
      implements RowPolicies {}

  /// A request that changes resource groups.
  sealed interface ResourceGroups extends DdlRequest {}

  /// Creates the resource group `name` with the initial `config`.
  record CreateResourceGroup(String name, ResourceGroupMeta.Config config)
      implements ResourceGroups {}

  /// Atomically replaces the configurations in `configs`, which is keyed by group name.
  record UpdateResourceGroups(Map<String, ResourceGroupMeta.Config> configs)
      implements ResourceGroups {}

  /// Drops the resource group `name`.
  record DropResourceGroup(String name) implements ResourceGroups {}

  /// Lowers the requested node count of the group `source` by `nodes` and raises that of `target`.
  record TransferNode(String source, String target, int nodes) implements ResourceGroups {}

  /// A request that changes the file resources of analyzers.
  sealed interface FileResources extends DdlRequest {}

  /// Registers a copy of the object at `path` as the file resource `name`.
  record AddFileResource(String name, String path) implements FileResources {}

  /// Unregisters the file resource `name`.
  record RemoveFileResource(String name) implements FileResources {}

  /// Replaces the replication topology.
  ///
  /// @param config the complete new topology
  /// @param forcePromote makes this secondary cluster primary without the cooperation of its
  ///   source; `config` must then list only this cluster
  /// @param expected the topology, without tokens, that must still be in effect; null for any
  record AlterReplication(
      ReplicateConfig config, boolean forcePromote, @Nullable ReplicateConfig expected)
      implements DdlRequest {
    /// Replaces whichever topology is in effect.
    public AlterReplication(ReplicateConfig config, boolean forcePromote) {
      this(config, forcePromote, /* expected= */ null);
    }
  }

  /// Starts an asynchronous import job.
  ///
  /// @param partition the target partition; empty for the default partition or partition key
  ///   routing
  /// @param files the import units: one file each, or a group of NumPy files
  /// @param options the client's options, such as `auto_commit` and the CSV dialect
  record Import(
      String database,
      String collection,
      String partition,
      List<List<String>> files,
      Map<String, String> options)
      implements DdlRequest {}

  /// A request on snapshots. Snapshot names are unique per collection.
  sealed interface Snapshots extends DdlRequest {}

  /// Captures the collection as the snapshot `name`, with a free-text `description`, as of the past
  /// time `asOf` or, if that is null, now. With `isTimeOfDay`, only the physical part of `asOf`
  /// counts.
  record CreateSnapshot(
      String database,
      String collection,
      String name,
      String description,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable HybridTs asOf,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean isTimeOfDay)
      implements Snapshots {
    public CreateSnapshot(String database, String collection, String name, String description) {
      this(database, collection, name, description, /* asOf= */ null, /* isTimeOfDay= */ false);
    }
  }

  /// Drops the snapshot `name`, which must not be pinned.
  record DropSnapshot(String database, String collection, String name) implements Snapshots {}

  /// Prevents the snapshot `name` from being dropped for `ttlSeconds`, or until unpinned if that is
  /// 0.
  record PinSnapshotData(String database, String collection, String name, long ttlSeconds)
      implements Snapshots {}

  /// Releases the pin `pinId` that [PinSnapshotData] returned.
  record UnpinSnapshotData(long pinId) implements Snapshots {}

  /// Creates the collection `target` in `targetDatabase` and starts an asynchronous job that fills
  /// it from the snapshot `name`.
  record RestoreSnapshot(
      String database, String collection, String name, String targetDatabase, String target)
      implements Snapshots {}

  /// Like [RestoreSnapshot], for an exported snapshot at the `uri` that its export returned.
  record RestoreExternalSnapshot(String uri, String targetDatabase, String target)
      implements Snapshots {}

  /// Ends the import job `jobId`, which has `auto_commit=false`: makes its rows visible if `commit`
  /// is set, and discards them otherwise.
  record EndImport(long jobId, boolean commit) implements DdlRequest {}
}
