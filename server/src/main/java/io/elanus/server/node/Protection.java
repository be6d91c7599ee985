package io.elanus.server.node;

import static io.elanus.role.coord.context.ProtectionConfig.ALLOW_UNPROTECTED;
import static io.elanus.role.coord.context.ProtectionConfig.HAD_LOGINS_KEY;
import static io.elanus.role.coord.context.ProtectionConfig.REMEDY;

import io.elanus.base.secret.Bcrypt;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.catalog.CatalogKeys;
import io.elanus.role.proxy.access.AccessConfig;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.UserMeta;
import java.util.Optional;

/// Refuses a start that would serve data with less protection than the operator can be assumed to
/// want, unless `elanus.security.allowUnprotected` is set.
///
/// | Situation | Requirement |
/// | --- | --- |
/// | The data has required logins before | Logins, in every process |
/// | The client port listens beyond loopback | Logins, and a root password that is not the public one |
///
/// Immutable. The methods that take a store block.
///
/// @param hasClients whether the process has a client port
public record Protection(NodeSettings settings, boolean hasClients) {
  private static final String STORE = "the metadata store";

  /// Checks the settings alone, before any store is opened.
  ///
  /// @throws StartupException if the client port would be open to other machines without logins
  public void checkLogins() throws StartupException {
    if (isExposed() && !access().authorizationEnabled()) {
      throw new StartupException(
          "the client port would listen on %s without logins; set common.security.defaultRootPassword and %s"
              .formatted(settings.port().bind(), REMEDY),
          null);
    }
  }

  /// Like [#checkLogins], but also requires a configured root password. For a caller that does not
  /// know the stored one.
  ///
  /// @throws StartupException if a server with these settings could not start on new data
  public void checkForNewData() throws StartupException {
    checkLogins();
    if (needsStoredPassword()) {
      throw publicPassword();
    }
  }

  /// Checks the settings against the stored data. Writes nothing.
  void check(MetaStore meta) throws StartupException {
    if (!access().authorizationEnabled()
        && !settings.replication().protection().allowsUnprotected()
        && read(meta, HAD_LOGINS_KEY).isPresent()) {
      throw new StartupException("the data is protected by logins; " + REMEDY, null);
    }
    if (needsStoredPassword()
        && read(meta, CatalogKeys.USERS + UserMeta.ROOT)
            .map(root -> WireJson.read(root.value(), UserMeta.class).passwordHash())
            .map(hash -> Bcrypt.matches(UserMeta.DEFAULT_ROOT_PASSWORD, hash))
            .orElse(true)) {
      throw publicPassword();
    }
  }

  /// Makes the data remember that it requires logins. Must precede the opening of the ports. A
  /// private server is exempt unless root has a lasting password, or nobody could sign in later.
  void remember(MetaStore meta) throws StartupException {
    if (access().authorizationEnabled()
        && (access().privatePassword().isEmpty() || access().hasConfiguredPassword())
        && read(meta, HAD_LOGINS_KEY).isEmpty()) {
      ServerNode.await(meta.txn(Txn.builder().put(HAD_LOGINS_KEY, new byte[0]).build()), STORE);
    }
  }

  private static Optional<KeyValue> read(MetaStore meta, String key) throws StartupException {
    return ServerNode.await(meta.get(key), STORE);
  }

  private boolean needsStoredPassword() {
    return isExposed() && access().privatePassword().isEmpty() && !access().hasConfiguredPassword();
  }

  private StartupException publicPassword() {
    return new StartupException(
        "the client port would listen on %s while root may have the publicly known default password; set common.security.defaultRootPassword, or %s=true to let everyone sign in as root"
            .formatted(settings.port().bind(), ALLOW_UNPROTECTED),
        null);
  }

  private boolean isExposed() {
    return hasClients && access().isExposed();
  }

  private AccessConfig access() {
    return settings.proxy().access();
  }
}
