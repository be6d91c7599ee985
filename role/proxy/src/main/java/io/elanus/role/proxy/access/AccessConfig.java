package io.elanus.role.proxy.access;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.wire.meta.UserMeta;
import java.util.Arrays;

/// The settings for authentication and RBAC. Keys follow Milvus's configuration.
public record AccessConfig(
    @Key(
            value = "common.security.authorizationEnabled",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether clients must authenticate and are subject to RBAC.")
        boolean authorizationEnabled,
    // A random password for root, which the Python package and elanus-process set and which is
    // never stored. While it is set, the default password of root is rejected.
    @Key(
            value = "elanus.security.privatePassword",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc = Key.INTERNAL)
        String privatePassword,
    @Key(
            value = "common.security.defaultRootPassword",
            empty = Key.Empty.REJECTED,
            defaultValue = UserMeta.DEFAULT_ROOT_PASSWORD,
            doc =
                "Initial password of the root user. Also replaces the default password in existing data, but no other.")
        String rootPassword,
    // Derived from other settings: whether the client port listens beyond loopback and must be
    // protected. The default password of root is then rejected, also if a primary has sent it.
    @Key(value = AccessConfig.EXPOSED, defaultValue = "false", doc = Key.INTERNAL)
        boolean isExposed,
    @Key(
            value = "common.security.superUsers",
            defaultValue = "",
            doc =
                "Comma-separated users who may change any password without supplying the old one.")
        String superUsers,
    @Key(
            value = "common.security.rootShouldBindRole",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether root is limited to the privileges of its roles, like other users.")
        boolean rootShouldBindRole,
    @Key(
            value = "proxy.maxUsernameLength",
            defaultValue = "32",
            doc = "Maximum length of a user name, in bytes.")
        int maxNameLength,
    @Key(
            value = "proxy.minPasswordLength",
            empty = Key.Empty.REJECTED,
            defaultValue = "6",
            doc = "Minimum length of a password, in bytes.")
        int minPasswordLength,
    @Key(
            value = "proxy.maxPasswordLength",
            max = "72",
            defaultValue = "72",
            doc = "Maximum length of a password, in bytes.")
        int maxPasswordLength,
    @Key(
            value = "proxy.maxUserDescriptionLength",
            defaultValue = "1024",
            doc = "Maximum length of a user description, in bytes.")
        int maxDescriptionLength,
    @Key(
            value = "proxy.maxRoleDescriptionLength",
            defaultValue = "1024",
            doc = "Maximum length of a role description, in bytes.")
        int maxRoleDescriptionLength) {
  /// The key of [#isExposed].
  public static final String EXPOSED = "elanus.proxy.exposed";

  /// Attempts to guess the private password are not throttled, so it must be long.
  private static final int MIN_PRIVATE_CHARS = 32;

  /// Throws PARAMETER_INVALID if the private password is too short.
  public AccessConfig {
    if (!privatePassword.isEmpty() && privatePassword.length() < MIN_PRIVATE_CHARS) {
      throw DbException.invalid(
          "elanus.security.privatePassword needs at least " + MIN_PRIVATE_CHARS + " characters");
    }
  }

  /// Returns whether root's public password is rejected, even if the coordinator still has it.
  boolean rejectsPublicPassword() {
    return isExposed || !privatePassword.isEmpty() || hasConfiguredPassword();
  }

  /// Returns whether the settings give root a lasting password other than the public one.
  public boolean hasConfiguredPassword() {
    return !rootPassword.equals(UserMeta.DEFAULT_ROOT_PASSWORD);
  }

  /// Omits the passwords.
  @Override
  public String toString() {
    return "AccessConfig[authorizationEnabled=" + authorizationEnabled + "]";
  }

  boolean isSuperUser(String user) {
    return !user.isEmpty()
        && Arrays.stream(superUsers.split(",")).anyMatch(name -> name.strip().equals(user));
  }
}
