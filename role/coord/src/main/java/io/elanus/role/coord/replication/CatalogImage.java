package io.elanus.role.coord.replication;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.elanus.base.bytes.Sha256;
import io.elanus.base.id.CollectionId;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/// The catalog at one moment, as the broadcasts that would create it. Each is keyed by a name such
/// as `collection default.docs`, and the maps iterate in a valid order of creation.
///
/// @param topology the replication topology
/// @param retained the dropped ones among `collections`
/// @param definitions everything that rows depend on
/// @param access users, roles, grants and privilege groups
/// @param loads the load configurations, which are applied after the rows
record CatalogImage(
    ReplicateConfig topology,
    List<CollectionMeta> collections,
    Set<CollectionId> retained,
    Map<String, Message.Broadcast> definitions,
    Map<String, Message.Broadcast> access,
    Map<String, Message.Broadcast> loads) {
  private static final int TAG_BATCH_BYTES = 64 << 10;

  /// Each cluster dates an object with its own time tick.
  @JsonIgnoreProperties({"createdTs", "updateTs"})
  private interface WithoutTimestamps {}

  /// Clusters of different releases compare their digests, so a component that a later cluster
  /// version adds must be ignored here.
  private static final JsonMapper DIGEST_MAPPER =
      WireJson.builder().addMixIn(Object.class, WithoutTimestamps.class).build();

  /// Reads the catalog. The image is consistent if no ack callback runs meanwhile.
  static CatalogImage of(Catalog catalog, boolean withRetained) {
    Map<String, Message.Broadcast> definitions = new LinkedHashMap<>();
    Map<String, Message.Broadcast> loads = new LinkedHashMap<>();
    catalog
        .fileResources()
        .forEach(file ->
            definitions.put("file resource " + file.name(), new Message.AddFileResource(file)));
    catalog
        .resourceGroups()
        .forEach(group ->
            definitions.put(
                "resource group " + group.name(), new Message.AlterResourceGroups(List.of(group))));
    catalog
        .databases()
        .forEach(database ->
            definitions.put("database " + database.name(), new Message.CreateDatabase(database)));
    List<CollectionMeta> collections = new ArrayList<>();
    Set<CollectionId> retained = new TreeSet<>();
    // These come first, because each holds its former name until its drop.
    for (Catalog.Retention retention : catalog.retentions()) {
      CollectionMeta meta = catalog.retainedCollection(retention.collectionId());
      if (withRetained && meta != null) {
        collections.add(meta);
        retained.add(meta.id());
        define(catalog, meta, retainedNameOf(meta), definitions);
        definitions.put(
            "retention of " + retainedNameOf(meta),
            new Message.DropCollection(
                meta.owner().databaseId(), meta.id(), meta.name(), retention.sinceMs()));
      }
    }
    for (CollectionMeta collection : catalog.collections()) {
      String name = collection.qualifiedName();
      collections.add(collection);
      define(catalog, collection, name, definitions);
      LoadMeta load = catalog.load(collection.id());
      if (load != null) {
        loads.put("load state of " + name, new Message.AlterLoadConfig(load.withReleasedTs(null)));
      }
    }
    for (DatabaseMeta database : catalog.databases()) {
      catalog
          .aliases(database)
          .forEach(alias ->
              definitions.put(
                  "alias " + database.name() + "." + alias.alias(), new Message.AlterAlias(alias)));
    }
    return new CatalogImage(
        catalog.replication(),
        collections,
        retained,
        definitions,
        accessOf(catalog.rbac().current()),
        loads);
  }

  private static void define(
      Catalog catalog,
      CollectionMeta collection,
      String name,
      Map<String, Message.Broadcast> definitions) {
    definitions.put("collection " + name, new Message.CreateCollection(collection));
    catalog
        .indexes(collection.id())
        .forEach(index ->
            definitions.put(
                "index " + index.name() + " of " + name, new Message.CreateIndex(index)));
    catalog
        .snapshots(collection.id())
        .forEach(snapshot ->
            definitions.put(
                "snapshot " + snapshot.name() + " of " + name,
                new Message.CreateSnapshot(snapshot)));
    defineTags(catalog, collection.id(), name, definitions);
  }

  /// Puts many principals into one broadcast, since a collection can have thousands.
  private static void defineTags(
      Catalog catalog, CollectionId id, String name, Map<String, Message.Broadcast> definitions) {
    List<PrincipalTags> batch = new ArrayList<>();
    long bytes = 0;
    for (var all = catalog.principals(id).iterator(); all.hasNext(); ) {
      batch.add(all.next());
      bytes += WireJson.write(batch.getLast()).length;
      if (bytes >= TAG_BATCH_BYTES || !all.hasNext()) {
        definitions.put(
            "tags from principal " + batch.getFirst().principal() + " of " + name,
            new Message.AlterPrincipalTags(id, batch));
        batch.clear();
        bytes = 0;
      }
    }
  }

  private static Map<String, Message.Broadcast> accessOf(RbacMeta rbac) {
    Map<String, Message.Broadcast> access = new LinkedHashMap<>();
    rbac.groups()
        .forEach((name, group) ->
            access.put(
                "privilege group " + name, Message.AlterAccess.ofGroups(ChangeSet.of(group))));
    rbac.roles()
        .forEach((name, role) ->
            access.put("role " + name, Message.AlterAccess.ofRoles(ChangeSet.of(role))));
    rbac.grants()
        .forEach((key, grant) ->
            access.put("grant " + key, Message.AlterAccess.ofGrants(ChangeSet.of(grant))));
    rbac.users()
        .forEach(
            (name, user) -> access.put("user " + name, Message.AlterAccess.of(ChangeSet.of(user))));
    return access;
  }

  /// Returns the image without the collections that are not in `ids`, and without their indexes,
  /// snapshots, aliases and load states.
  CatalogImage withOnly(Set<CollectionId> ids) {
    return new CatalogImage(
        topology,
        collections.stream().filter(each -> ids.contains(each.id())).toList(),
        retained,
        filter(definitions, ids),
        access,
        filter(loads, ids));
  }

  private static Map<String, Message.Broadcast> filter(
      Map<String, Message.Broadcast> messages, Set<CollectionId> ids) {
    Map<String, Message.Broadcast> kept = new LinkedHashMap<>(messages);
    kept.values()
        .removeIf(message -> {
          CollectionId id = collectionOf(message);
          return id != null && !ids.contains(id);
        });
    return kept;
  }

  private static @Nullable CollectionId collectionOf(Message.Broadcast message) {
    return switch (message) {
      case Message.CreateCollection create -> create.collection().id();
      case Message.DropCollection drop -> drop.collectionId();
      case Message.CreateIndex create -> create.index().collectionId();
      case Message.CreateSnapshot(var snapshot) -> snapshot.collection().id();
      case Message.AlterAlias(var alias) -> alias.collectionId();
      case Message.AlterLoadConfig(var load) -> load.collectionId();
      case Message.AlterPrincipalTags tags -> tags.collectionId();
      default -> null;
    };
  }

  private static String retainedNameOf(CollectionMeta collection) {
    return collection.qualifiedName() + " (dropped, id " + collection.id() + ")";
  }

  String uniqueNameOf(CollectionMeta collection) {
    return retained.contains(collection.id())
        ? retainedNameOf(collection)
        : collection.qualifiedName();
  }

  /// Returns the broadcast that removes what `created` adds, or null if that cannot be dropped or
  /// disappears with its collection.
  static Message.@Nullable Broadcast inverseOf(Message.Broadcast created) {
    return switch (created) {
      case Message.AddFileResource(var file) -> new Message.RemoveFileResource(file.name());
      case Message.AlterResourceGroups(var groups) when !groups.getFirst().isDefault() ->
          new Message.DropResourceGroup(groups.getFirst().name());
      case Message.CreateDatabase(var database)
          when !database.name().equals(DatabaseMeta.DEFAULT_NAME) ->
          new Message.DropDatabase(database.id(), database.name());
      case Message.CreateCollection(var meta, _) ->
          new Message.DropCollection(meta.owner().databaseId(), meta.id(), meta.name());
      case Message.AlterAlias(var alias) ->
          new Message.DropAlias(alias.databaseId(), alias.alias());
      case Message.AlterAccess added ->
          new Message.AlterAccess(
              List.of(),
              added.users().stream().map(UserMeta::name).toList(),
              dropping(added.roles(), RoleMeta::name),
              dropping(added.grants(), GrantMeta::key),
              dropping(added.groups(), PrivilegeGroupMeta::name));
      default -> null;
    };
  }

  private static <T> ChangeSet<T> dropping(ChangeSet<T> added, Function<T, String> name) {
    return new ChangeSet<>(List.of(), added.put().stream().map(name).toList());
  }

  /// Returns a digest of each object as the cluster that `mapping` leads to would store it.
  Map<String, String> digests(ChannelMapping mapping) {
    Map<String, String> digests = new TreeMap<>();
    for (Map<String, Message.Broadcast> part : List.of(definitions, access, loads)) {
      part.forEach((name, message) ->
          digests.put(name, Sha256.hex(DIGEST_MAPPER.writeValueAsBytes(mapping.map(message)))));
    }
    return digests;
  }
}
