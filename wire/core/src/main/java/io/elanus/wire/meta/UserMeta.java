package io.elanus.wire.meta;

import io.elanus.base.secret.Bcrypt;
import java.util.List;

/// A user account.
///
/// @param name unique within the cluster
/// @param passwordHash the bcrypt hash of the password, or any other text if the user has none
/// @param description free text supplied by the client
/// @param roles the names of the roles granted to the user
public record UserMeta(String name, String passwordHash, String description, List<String> roles) {
  /// The built-in user, which is created on first start and cannot be dropped.
  public static final String ROOT = "root";

  /// The initial password of root unless another is configured. It is publicly known.
  public static final String DEFAULT_ROOT_PASSWORD = "Milvus";

  public UserMeta {
    roles = List.copyOf(roles);
  }

  /// Creates a user without roles.
  public UserMeta(String name, String passwordHash, String description) {
    this(name, passwordHash, description, List.of());
  }

  /// Returns whether the user can sign in. One that was restored without a hash cannot.
  public boolean hasPassword() {
    return Bcrypt.isHash(passwordHash);
  }

  @Override
  public String toString() {
    return name; // Keeps the password hash out of logs.
  }
}
