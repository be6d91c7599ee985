package io.elanus.server.rpc;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.http.OriginList;
import io.elanus.wire.service.ReplicationConnector;

/// Limits where a server replicates to. The topology is stored with the data, so a data directory
/// from elsewhere could otherwise send new rows to its author.
public record ReplicationTargets(
    @Key(
            value = ReplicationTargets.SETTING,
            empty = Key.Empty.KEPT,
            defaultValue = ReplicationTargets.ANY,
            doc =
                "Comma-separated origins of the clusters that replication may connect to, such as"
                    + " `https://west:19530`, or `*` for all.")
        String allowed) {
  private static final String SETTING = "elanus.replication.allowedTargets";
  private static final String ANY = "*";

  /// Returns a connector that throws `SERVICE_UNAVAILABLE` for a target that is not allowed.
  public ReplicationConnector restrict(ReplicationConnector connector) {
    OriginList origins = OriginList.parse(SETTING, allowed);
    return connection -> {
      if (!allowed.equals(ANY) && !origins.contains(connection.uri())) {
        throw DbException.withExactMessage(
            ErrorCode.SERVICE_UNAVAILABLE,
            "cannot connect to " + connection.uri() + ", which is not in the setting " + SETTING);
      }
      return connector.connect(connection);
    };
  }
}
