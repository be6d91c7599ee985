package io.elanus.server.node;

import io.elanus.base.error.ErrorCode;
import io.elanus.wire.service.DdlRequest;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A reference model of one database's catalog, independent of the code under test. Names and
/// aliases map to collection identities, which survive renames.
record CatalogModel(
    Map<String, Integer> names, Map<String, Integer> aliases, Map<Integer, String> properties) {
  /// The collection property that clients change. `properties` maps a collection's identity to its
  /// value.
  static final String PROPERTY = "race";

  static final CatalogModel EMPTY = new CatalogModel(Map.of(), Map.of(), Map.of());

  CatalogModel {
    names = Map.copyOf(names);
    aliases = Map.copyOf(aliases);
    properties = Map.copyOf(properties);
  }

  /// The result of a request: either the next state or an error code.
  record Outcome(@Nullable CatalogModel after, @Nullable ErrorCode error) {}

  private static Outcome rejected(ErrorCode code) {
    return new Outcome(null, code);
  }

  private Outcome unchanged() {
    return new Outcome(this, null);
  }

  /// Applies a request to this state.
  ///
  /// @param identity the identity of the collection if the request creates one
  Outcome apply(DdlRequest request, int identity) {
    return switch (request) {
      case DdlRequest.CreateCollection r -> create(r.schema().name(), identity);
      case DdlRequest.DropCollection r -> drop(r.name());
      case DdlRequest.RenameCollection r -> rename(r.name(), r.newName());
      case DdlRequest.CreateAlias r -> createAlias(r.collection(), r.alias());
      case DdlRequest.AlterAlias r -> alterAlias(r.collection(), r.alias());
      case DdlRequest.DropAlias r -> dropAlias(r.alias());
      case DdlRequest.AlterCollection r -> alter(r.name(), r.set().getOrDefault(PROPERTY, ""));
      default -> throw new IllegalArgumentException("not modelled: " + request);
    };
  }

  private @Nullable Integer resolve(String name) {
    Integer byName = names.get(name);
    return byName == null ? aliases.get(name) : byName;
  }

  /// Returns a copy of `map` with `key` set to `value`, or removed if `value` is null.
  private static <K, V> Map<K, V> with(Map<K, V> map, K key, @Nullable V value) {
    Map<K, V> copy = new TreeMap<>(map);
    if (value == null) {
      copy.remove(key);
    } else {
      copy.put(key, value);
    }
    return copy;
  }

  private Outcome create(String name, int identity) {
    if (aliases.containsKey(name)) {
      return rejected(ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT);
    }
    Integer existing = names.get(name);
    if (existing != null) {
      // Creation is idempotent unless the collection has been altered since.
      return properties.containsKey(existing) ? rejected(ErrorCode.PARAMETER_INVALID) : unchanged();
    }
    return new Outcome(new CatalogModel(with(names, name, identity), aliases, properties), null);
  }

  private Outcome drop(String name) {
    if (aliases.containsKey(name)) {
      return rejected(ErrorCode.PARAMETER_INVALID);
    }
    Integer dropped = names.get(name);
    if (dropped == null) {
      return unchanged();
    }
    return aliases.containsValue(dropped)
        ? rejected(ErrorCode.PARAMETER_INVALID)
        : new Outcome(
            new CatalogModel(with(names, name, null), aliases, with(properties, dropped, null)),
            null);
  }

  private Outcome rename(String name, String newName) {
    if (name.equals(newName) || aliases.containsKey(name)) {
      return rejected(ErrorCode.PARAMETER_INVALID);
    }
    if (aliases.containsKey(newName)) {
      return rejected(ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT);
    }
    if (names.containsKey(newName)) {
      return rejected(ErrorCode.PARAMETER_INVALID);
    }
    Integer renamed = names.get(name);
    return renamed == null
        ? rejected(ErrorCode.COLLECTION_NOT_FOUND)
        : new Outcome(
            new CatalogModel(with(with(names, name, null), newName, renamed), aliases, properties),
            null);
  }

  private Outcome createAlias(String collection, String alias) {
    if (names.containsKey(alias)) {
      return rejected(ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT);
    }
    Integer target = resolve(collection);
    if (target == null) {
      return rejected(ErrorCode.COLLECTION_NOT_FOUND);
    }
    Integer existing = aliases.get(alias);
    return existing == null || existing.equals(target)
        ? point(alias, target)
        : rejected(ErrorCode.ALIAS_ALREADY_EXIST);
  }

  private Outcome alterAlias(String collection, String alias) {
    if (names.containsKey(alias)) {
      return rejected(ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT);
    }
    Integer target = resolve(collection);
    if (target == null) {
      return rejected(ErrorCode.COLLECTION_NOT_FOUND);
    }
    return aliases.containsKey(alias) ? point(alias, target) : rejected(ErrorCode.ALIAS_NOT_FOUND);
  }

  private Outcome point(String alias, Integer target) {
    return new Outcome(new CatalogModel(names, with(aliases, alias, target), properties), null);
  }

  private Outcome dropAlias(String alias) {
    return new Outcome(new CatalogModel(names, with(aliases, alias, null), properties), null);
  }

  private Outcome alter(String name, String value) {
    Integer altered = resolve(name);
    return altered == null
        ? rejected(ErrorCode.COLLECTION_NOT_FOUND)
        : new Outcome(new CatalogModel(names, aliases, with(properties, altered, value)), null);
  }
}
