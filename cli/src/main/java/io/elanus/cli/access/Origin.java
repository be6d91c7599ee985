package io.elanus.cli.access;

import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.nio.charset.StandardCharsets;

/// The source of a migration, and the marks by which a repetition tells its copies from the
/// target's own users and roles. A mark is stored in the same step as its copy, and disappears with
/// it.
///
/// A role has the mark in its description. A user can change that of the own account, and could
/// then claim the roles of a namesake. The mark of a user is therefore the salted hash, which only
/// RestoreRBAC can choose.
///
/// @param id tells the source from other servers
/// @param version as the server reports it
record Origin(String id, String version) {
  /// Leaves room for the mark within the default limit of 1,024 bytes, at 4 bytes per character.
  private static final int MAX_DESCRIPTION_LENGTH = 230;

  /// Returns the role as it is stored on the target.
  RoleMeta copyOf(RoleMeta role) {
    String text = role.description();
    if (text.getBytes(StandardCharsets.UTF_8).length > 4 * MAX_DESCRIPTION_LENGTH) {
      text = text.substring(0, text.offsetByCodePoints(0, MAX_DESCRIPTION_LENGTH));
    }
    return new RoleMeta(role.name(), (text + " " + roleMark()).strip());
  }

  boolean isCopy(RoleMeta existing) {
    return existing.description().endsWith(roleMark());
  }

  private String roleMark() {
    return "(migrated from " + id + ")";
  }

  /// Returns what the target stores as the hash of `user`.
  String hashOf(UserMeta user) {
    return user.hasPassword() ? user.passwordHash() : missingHash();
  }

  /// Returns whether `existing` is a copy of `user` whose password has not been changed since.
  boolean isCopy(UserMeta existing, UserMeta user) {
    return existing.passwordHash().equals(hashOf(user))
        || existing.passwordHash().equals(missingHash());
  }

  /// No password matches this text, because it is not a hash.
  private String missingHash() {
    return "!" + id;
  }

  /// Returns whether a grant on an alias allows requests that name the alias. Later versions and
  /// Elanus check the name of its collection.
  boolean authorizesAliases() {
    return version.matches("v?2\\.[0-5]\\..*");
  }

  /// Returns whether the server is older than the privilege ListAliases.
  boolean predatesListAliases() {
    return version.matches("v?2\\.[0-3]\\..*");
  }
}
