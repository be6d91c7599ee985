package io.elanus.role.coord.context;

import io.elanus.base.config.Key;

/// The operator's consent to serving data without protection. It is a setting of its own, because
/// Milvus's stock file already sets `common.security.authorizationEnabled` to false.
public record ProtectionConfig(
    @Key(
            value = ProtectionConfig.ALLOW_UNPROTECTED,
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc =
                "Whether the server may run without logins on data or backups that had them, and whether its client port may listen beyond loopback without logins or with the default password of root.")
        boolean allowsUnprotected) {

  /// The key of the setting.
  public static final String ALLOW_UNPROTECTED = "elanus.security.allowUnprotected";

  /// The key in the metadata store that exists once the data has required logins.
  public static final String HAD_LOGINS_KEY = "store/logins";

  /// The end of an error message about missing logins.
  public static final String REMEDY =
      "start the server with common.security.authorizationEnabled=true, or with "
          + ALLOW_UNPROTECTED
          + "=true to let every client read and change everything";
}
