package io.elanus.role.coord.schema;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.message.Change;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// What follows from requests about users, their roles among it; null for nothing.
///
/// Thread-safe: stateless.
record UserRules(int maxUsers) {
  AlterAccess create(AccessMeta now, DdlRequest.CreateCredential request) {
    if (now.users().containsKey(request.username())) {
      throw DbException.invalid("user already exists: " + request.username());
    }
    checkRoomFor(now, 1);
    return put(
        new UserMeta(request.username(), request.passwordHash(), request.description(), List.of()));
  }

  private static AlterAccess put(UserMeta user) {
    return AlterAccess.of(Change.of(user));
  }

  void checkRoomFor(AccessMeta now, int more) {
    if (now.users().size() + more > maxUsers) {
      throw DbException.withFields(
          ErrorCode.QUOTA_EXCEEDED,
          "reason",
          "unable to add user because the number of users has reached the limit");
    }
  }

  @Nullable AlterAccess update(AccessMeta now, DdlRequest.UpdateCredential request) {
    if (request.equals(
        DdlRequest.UpdateCredential.replayOnly(request.username(), request.description()))) {
      return null;
    }
    UserMeta before = now.users().get(request.username());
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

  @Nullable AlterAccess delete(AccessMeta now, DdlRequest.DeleteCredential request) {
    if (request.username().equals(UserMeta.ROOT)) {
      throw DbException.of(ErrorCode.PRIVILEGE_NOT_PERMITTED, "root user cannot be deleted");
    }
    return now.users().containsKey(request.username())
        ? AlterAccess.of(Change.without(request.username()))
        : null;
  }

  /// Gives a role to a user, or takes it away.
  @Nullable AlterAccess assign(AccessMeta now, DdlRequest.OperateUserRole request) {
    now.requireRole(request.role());
    if (!request.add() && !now.users().containsKey(request.username())) {
      return null;
    }
    UserMeta before = now.requireUser(request.username());
    return before.roles().contains(request.role()) == request.add()
        ? null
        : put(with(before, request.role(), request.add()));
  }

  static UserMeta with(UserMeta user, String role, boolean has) {
    TreeSet<String> roles = new TreeSet<>(user.roles());
    if (has) {
      roles.add(role);
    } else {
      roles.remove(role);
    }
    return new UserMeta(user.name(), user.passwordHash(), user.description(), List.copyOf(roles));
  }
}
