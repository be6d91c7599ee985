package io.elanus.cli.access;

import io.elanus.base.bytes.Sha256;
import io.elanus.cli.access.AccessReport.Kind;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// The entries that runs from one source have copied. If the target lacks one, an administrator has
/// removed it, and no later run may restore it.
///
/// It is stored in a database property, which users who may not list other users, roles or
/// databases can read. Their names therefore appear only as digests.
///
/// Not thread-safe.
final class History {
  private static final int DIGEST_LENGTH = 12;

  private final Set<String> entries = new TreeSet<>();

  /// Adds the entries of a text from [#encode].
  void addAll(String text) {
    Stream.of(text.split(" ", -1)).filter(entry -> !entry.isEmpty()).forEach(entries::add);
  }

  String encode() {
    return String.join(" ", entries);
  }

  /// Returns whether something other than a grant was copied.
  ///
  /// @param names the name of an entity, or that of a user and one of its roles, or that of a
  ///   database and one of its properties
  boolean has(Kind kind, String... names) {
    return entries.contains(entry(kind, names));
  }

  void add(Kind kind, String... names) {
    entries.add(entry(kind, names));
  }

  void add(GrantMeta grant) {
    entries.add(mask(grant).key());
  }

  void remove(Kind kind, String... names) {
    entries.remove(entry(kind, names));
  }

  /// Returns a test for whether a grant allows any part of a copied one that `target` has lost.
  /// Equality is not enough, because each selection narrows the source's grants differently.
  ///
  /// @param groups defines the privilege groups
  Predicate<GrantMeta> restoresRevoked(RbacMeta target, RbacMeta groups) {
    Set<String> lost = new TreeSet<>(entries);
    target.grants().values().forEach(grant -> lost.remove(mask(grant).key()));
    List<GrantMeta> parts =
        lost.stream()
            .map(key -> key.split("/", -1))
            .filter(key -> key.length == 5)
            .map(key ->
                new GrantMeta(key[0], new GrantMeta.Scope(key[1], key[2], key[3]), key[4], ""))
            .flatMap(grant -> Grants.split(grant, groups).stream())
            .toList();
    return grant ->
        lost.contains(mask(grant).key())
            || Grants.split(mask(grant), groups).stream()
                .anyMatch(part -> parts.stream().anyMatch(other -> Grants.overlap(part, other)));
  }

  private static String entry(Kind kind, String... names) {
    return digest(kind + "/" + String.join("/", names));
  }

  private static GrantMeta mask(GrantMeta grant) {
    GrantMeta.Scope scope = grant.scope();
    var masked =
        new GrantMeta.Scope(digest(scope.database()), scope.objectType(), digest(scope.object()));
    return new GrantMeta(digest(grant.role()), masked, grant.privilege(), "");
  }

  /// Keeps the two names that affect the meaning of a grant.
  private static String digest(String name) {
    return (name.equals(GrantMeta.ANY) || name.equals(DatabaseMeta.DEFAULT_NAME))
        ? name
        : Sha256.hex(name.getBytes(StandardCharsets.UTF_8)).substring(0, DIGEST_LENGTH);
  }
}
