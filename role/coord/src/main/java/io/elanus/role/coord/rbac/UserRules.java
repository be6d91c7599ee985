package io.elanus.role.coord.rbac;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Validates user and role membership requests and computes their changes.
public record UserRules(int maxUsers) {
  /// Returns the change that creates a user. Throws PARAMETER_INVALID if the user exists, or
  /// QUOTA_EXCEEDED at the user limit.
  public AlterAccess create(RbacMeta current, DdlRequest.CreateCredential request) {
    if (current.users().containsKey(request.username())) {
      throw DbException.invalid("user already exists: " + request.username());
    }
    checkLimit(current, /* added= */ 1);
    return put(
        new UserMeta(request.username(), request.passwordHash(), request.description(), List.of()));
  }

  private static AlterAccess put(UserMeta user) {
    return AlterAccess.of(ChangeSet.of(user));
  }

  void checkLimit(RbacMeta current, int added) {
    if (current.users().size() + added > maxUsers) {
      throw DbException.withFields(
          ErrorCode.QUOTA_EXCEEDED,
          "reason",
          "unable to add user because the number of users has reached the limit");
    }
  }

  /// Returns the change of a user's password or description. Returns null for a
  /// [replay-only][DdlRequest.UpdateCredential#replayOnly] request, which only looks up an earlier
  /// response. Throws PARAMETER_INVALID for an unknown user.
  public @Nullable AlterAccess update(RbacMeta current, DdlRequest.UpdateCredential request) {
    if (request.equals(
        DdlRequest.UpdateCredential.replayOnly(request.username(), request.description()))) {
      return null;
    }
    UserMeta before = current.users().get(request.username());
    if (before == null) {
      throw DbException.invalid("user not found: " + request.username());
    }
    String hash = request.passwordHash();
    String description = request.description();
    return put(
        new UserMeta(
            before.name(),
            hash == null ? before.passwordHash() : hash,
            description == null ? before.description() : description,
            before.roles()));
  }

  /// Returns the change that deletes a user, or null for an unknown user. Throws
  /// PRIVILEGE_NOT_PERMITTED for root.
  public @Nullable AlterAccess delete(RbacMeta current, DdlRequest.DeleteCredential request) {
    if (request.username().equals(UserMeta.ROOT)) {
      throw DbException.withMessagePrefix(
          ErrorCode.PRIVILEGE_NOT_PERMITTED, "root user cannot be deleted");
    }
    return current.users().containsKey(request.username())
        ? AlterAccess.of(ChangeSet.without(request.username()))
        : null;
  }

  /// Returns the change that adds a user to a role or removes the user from it, or null for a
  /// no-op.
  public @Nullable AlterAccess operateRole(RbacMeta current, DdlRequest.OperateUserRole request) {
    current.requireRole(request.role());
    if (!request.add() && !current.users().containsKey(request.username())) {
      return null;
    }
    UserMeta before = current.requireUser(request.username());
    return before.roles().contains(request.role()) == request.add()
        ? null
        : put(withMembership(before, request.role(), request.add()));
  }

  static UserMeta withMembership(UserMeta user, String role, boolean isMember) {
    TreeSet<String> roles = new TreeSet<>(user.roles());
    if (isMember) {
      roles.add(role);
    } else {
      roles.remove(role);
    }
    return new UserMeta(user.name(), user.passwordHash(), user.description(), List.copyOf(roles));
  }
}
