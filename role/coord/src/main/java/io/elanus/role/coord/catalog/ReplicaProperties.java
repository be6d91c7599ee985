package io.elanus.role.coord.catalog;

import io.elanus.base.schema.PropertyKeys;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.LoadMeta;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The replica count and resource groups that the properties of a collection, or else of its
/// database, ask for. They are the defaults of a load, and altering them changes a current load.
///
/// @param replicas 0 if the property is absent or malformed
/// @param groups empty, one group for all replicas, or one per replica
public record ReplicaProperties(int replicas, List<String> groups) {
  /// The replicas that an alteration requests for a current load. Not validated.
  ///
  /// @param groups one group for all replicas, or one per replica
  public record Change(LoadMeta load, int replicas, List<String> groups) {}

  /// Reads the properties of a collection and of its database, which may have been dropped.
  public static ReplicaProperties of(CollectionMeta collection, @Nullable DatabaseMeta database) {
    return ofDatabase(database).overriddenBy(collection);
  }

  private static ReplicaProperties ofDatabase(@Nullable DatabaseMeta database) {
    Map<String, String> properties = database == null ? Map.of() : database.properties();
    return new ReplicaProperties(
        parseCount(properties.getOrDefault(PropertyKeys.DATABASE_REPLICAS, "")),
        parseGroups(properties.getOrDefault(PropertyKeys.DATABASE_RESOURCE_GROUPS, "")));
  }

  private ReplicaProperties overriddenBy(CollectionMeta collection) {
    Map<String, String> own = collection.options().properties();
    String ownCount = own.get(PropertyKeys.COLLECTION_REPLICAS);
    String ownGroups = own.get(PropertyKeys.COLLECTION_RESOURCE_GROUPS);
    return new ReplicaProperties(
        ownCount == null ? replicas : parseCount(ownCount),
        ownGroups == null ? groups : parseGroups(ownGroups));
  }

  /// A client chooses the value, so this takes linear time, which a regular expression for the
  /// white space would not. The rest of an overlong list stays in one name, which is invalid either
  /// way.
  private static List<String> parseGroups(String value) {
    return Stream.of(value.split(",", LoadMeta.MAX_REPLICAS + 1))
        .map(String::strip)
        .filter(name -> !name.isEmpty())
        .toList();
  }

  private static int parseCount(String value) {
    try {
      return Math.max(0, Integer.parseInt(value));
    } catch (NumberFormatException e) {
      return 0; // As in Milvus, a malformed property is stored but has no effect.
    }
  }

  /// Returns the change, if any, that replacing a collection of `catalog` with `after` requests.
  public static List<Change> changes(Catalog catalog, CollectionMeta after) {
    CollectionMeta before = catalog.collection(after.id());
    DatabaseMeta database = catalog.database(after.owner().databaseName());
    return before == null
        ? List.of()
        : of(after, database).changeFrom(of(before, database), catalog.load(after.id()));
  }

  /// Returns the changes that replacing a database of `catalog` with `after` requests.
  public static List<Change> changes(Catalog catalog, DatabaseMeta after) {
    DatabaseMeta before = catalog.database(after.name());
    List<Change> changes = new ArrayList<>();
    ReplicaProperties inherited = ofDatabase(after);
    ReplicaProperties former = ofDatabase(before);
    if (before != null && !inherited.equals(former)) {
      for (CollectionMeta collection : catalog.collectionsOf(before)) {
        changes.addAll(
            inherited
                .overriddenBy(collection)
                .changeFrom(former.overriddenBy(collection), catalog.load(collection.id())));
      }
    }
    return changes;
  }

  /// A load keeps its count or its groups if the respective property is absent.
  private List<Change> changeFrom(ReplicaProperties before, @Nullable LoadMeta load) {
    if (load == null || equals(before)) {
      return List.of();
    }
    List<String> current = load.replicaGroups();
    List<String> kept = current.stream().distinct().count() == 1 ? current.subList(0, 1) : current;
    return List.of(
        new Change(
            load, replicas > 0 ? replicas : load.replicas(), groups.isEmpty() ? kept : groups));
  }

  /// Returns the loads that differ after `changes`. An invalid change is skipped, because an ack
  /// callback cannot fail.
  static List<LoadMeta> apply(Catalog catalog, List<Change> changes) {
    List<LoadMeta> loads = new ArrayList<>();
    for (Change change : changes) {
      if (change.replicas > LoadMeta.MAX_REPLICAS
          || change.groups.stream().anyMatch(group -> catalog.resourceGroup(group) == null)) {
        continue;
      }
      List<String> placed =
          change.groups.size() == 1
              ? Collections.nCopies(change.replicas, change.groups.getFirst())
              : change.groups.stream().sorted().toList();
      if (placed.size() == change.replicas && !placed.equals(change.load.replicaGroups())) {
        loads.add(change.load.withGroups(placed));
      }
    }
    return loads;
  }
}
