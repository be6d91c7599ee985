package io.elanus.role.coord.context;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.meta.WritePolicy;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;

/// The coordinator's settings. The keys follow Milvus's names.
public record CoordConfig(
    Channels channels,
    Limits limits,
    Broadcasts broadcasts,
    Users users,
    Roles roles,
    PrivilegeGroupConfig groups,
    Drops drops,
    Writes writes,
    Indexes indexes,
    Time time) {
  public static final CoordConfig DEFAULT = ConfigBinder.defaults(CoordConfig.class);

  /// The number and the balancing of PChannels, and their names: `<clusterPrefix>-<dmlPrefix>_<i>`.
  public record Channels(
      @Key(
              value = "msgChannel.chanNamePrefix.cluster",
              defaultValue = "by-dev",
              doc = "Prefix of all channel names. Also identifies the cluster in replication.")
          String clusterPrefix,
      @Key(
              value = "msgChannel.chanNamePrefix.rootCoordDml",
              defaultValue = "rootcoord-dml",
              doc = "Prefix of PChannel names, after the cluster prefix.")
          String dmlPrefix,
      @Key(
              value = "rootCoord.dmlChannelNum",
              max = "4096",
              defaultValue = "16",
              doc =
                  "Number of PChannels. The coordinator refuses to start with fewer than its collections use.")
          int count,
      @Key(
              value = "streaming.walBalancer.balancePolicy.allowRebalance",
              defaultValue = "true",
              doc =
                  "Whether PChannels move to balance the StreamingNodes. If not, they move only"
                      + " when their node stops or fails.")
          boolean allowRebalance,
      // Interval at which the balance of the PChannels is checked. It is also checked shortly after
      // a StreamingNode joins.
      @Key(
              value = "streaming.walBalancer.triggerInterval",
              unit = "s",
              defaultValue = "5s",
              doc = Key.INTERNAL)
          Duration balanceInterval,
      // Minimum time between two moves of a PChannel because of its load.
      @Key(
              value = "streaming.walBalancer.balancePolicy.minRebalanceIntervalThreshold",
              min = "0",
              unit = "s",
              defaultValue = "1m",
              doc = Key.INTERNAL)
          Duration cooldown) {
    /// Returns the common prefix of all PChannel names.
    public String prefix() {
      return clusterPrefix + "-" + dmlPrefix;
    }
  }

  /// Limits on the number of catalog entities.
  public record Limits(
      @Key(
              value = "rootCoord.maxPartitionNum",
              defaultValue = "1024",
              doc = "Maximum number of partitions per collection.")
          int maxPartitions,
      @Key(
              value = "rootCoord.maxDatabaseNum",
              defaultValue = "64",
              doc = "Maximum number of databases.")
          int maxDatabases,
      @Key(
              value = "rootCoord.maxGeneralCapacity",
              defaultValue = "65536",
              doc = "Maximum of shards times partitions, summed over all collections.")
          int maxCapacity,
      @Key(
              value = "quotaAndLimits.limits.maxCollectionNum",
              defaultValue = "65536",
              doc = "Maximum number of collections in the cluster.")
          int maxCollections,
      @Key(
              value = "quotaAndLimits.limits.maxCollectionNumPerDB",
              defaultValue = "65536",
              doc = "Maximum number of collections per database.")
          int maxCollectionsPerDatabase,
      @Key(
              value = "quotaAndLimits.limits.maxResourceGroupNumOfQueryNode",
              defaultValue = "1024",
              doc = "Maximum number of resource groups, including the default group.")
          int maxResourceGroups) {}

  /// The retention of dropped collections.
  public record Drops(
      @Key(
              value = "elanus.drop.retention.seconds",
              min = "0",
              unit = "s",
              defaultValue = "3600",
              doc =
                  "Time for which `elanus undrop` can restore a dropped collection, unless disk space"
                      + " or memory is short. 0 disables the retention.")
          Duration retention,
      @Key(
              value = "elanus.drop.retention.maxCollections",
              max = "65536",
              defaultValue = "1024",
              doc =
                  "Maximum number of retained collections. Beyond it, the database that has the most"
                      + " loses the one that it dropped first.")
          int maxCollections) {}

  /// The write policy of new collections whose database has none.
  public record Writes(
      @Key(
              value = WritePolicy.ON_CONFLICT,
              empty = Key.Empty.REJECTED,
              defaultValue = "replace",
              doc =
                  "What an insert does with an existing primary key in new collections: `replace` its row, `skip`, `error`, or `allow` a duplicate.")
          String onConflict,
      @Key(
              value = WritePolicy.REQUEST_IDS,
              defaultValue = "false",
              doc = "Whether new collections use the request ids of clients as idempotency keys.")
          boolean usesRequestIds) {
    public Writes {
      WritePolicy.checkValues(Map.of(WritePolicy.ON_CONFLICT, onConflict));
    }

    /// Returns the settings that differ from the behavior of Milvus, as collection properties.
    public Map<String, String> properties() {
      Map<String, String> properties = new TreeMap<>();
      if (onConflict.equalsIgnoreCase(WritePolicy.DEFAULT_ON_CONFLICT)) {
        properties.put(WritePolicy.ON_CONFLICT, WritePolicy.DEFAULT_ON_CONFLICT);
      } else if (!onConflict.equalsIgnoreCase(WritePolicy.OnConflict.ALLOW.name())) {
        properties.put(WritePolicy.ON_CONFLICT, onConflict);
      }
      if (usesRequestIds) {
        properties.put(WritePolicy.REQUEST_IDS, "true");
      }
      return properties;
    }
  }

  /// The policy for new indexes.
  public record Indexes(
      @Key(
              value = "elanus.index.forceAutoIndex",
              defaultValue = "false",
              doc =
                  "Whether new and replaced indexes of dense vectors are built as AUTOINDEX,"
                      + " whichever approximate type is requested. Clients still see the"
                      + " requested type.")
          boolean forcesAutoIndex) {}

  /// The recovery from a wrong clock.
  public record Time(
      @Key(
              value = "elanus.clock.resetOn",
              defaultValue = "",
              doc =
                  "Today's date in UTC, such as `2026-01-31`. If a coordinator starts on that date by its"
                      + " clock, and the timestamps are more than a minute ahead, it resets them to the clock.")
          String resetOn) {
    public Time {
      if (!resetOn.matches("([0-9]{4}-[0-9]{2}-[0-9]{2})?")) {
        throw DbException.invalid("elanus.clock.resetOn", "a date such as 2026-01-31", resetOn);
      }
    }
  }

  /// User account settings.
  public record Users(
      @Key(value = "proxy.maxUserNum", defaultValue = "100", doc = "Maximum number of users.")
          int maxUsers,
      @Key(
              value = "common.security.defaultRootPassword",
              empty = Key.Empty.REJECTED,
              defaultValue = UserMeta.DEFAULT_ROOT_PASSWORD,
              doc =
                  "Initial password of the root user. Also replaces the default password in existing data, but no other.")
          String rootPassword,
      @Key(
              value = "common.security.authorizationEnabled",
              empty = Key.Empty.REJECTED,
              defaultValue = "false",
              doc = "Whether clients must authenticate and are subject to RBAC.")
          boolean requiresLogin,
      @Key(
              value = "elanus.security.privatePassword",
              empty = Key.Empty.REJECTED,
              defaultValue = "",
              doc = Key.INTERNAL)
          String privatePassword) {
    /// Omits the passwords.
    @Override
    public String toString() {
      return "Users[maxUsers=" + maxUsers + ", requiresLogin=" + requiresLogin + "]";
    }
  }

  /// Role settings and default grants.
  public record Roles(
      @Key(value = "proxy.maxRoleNum", defaultValue = "10", doc = "Maximum number of roles.")
          int maxRoles,
      @Key(
              value = "common.security.enablePublicPrivilege",
              empty = Key.Empty.REJECTED,
              defaultValue = "true",
              doc =
                  "Whether the first start allows the public role to describe collections and"
                      + " indexes and to list aliases.")
          boolean publicPrivileges,
      @Key(
              value = "builtinRoles.enable",
              defaultValue = "false",
              doc = "Whether to enable the roles defined in builtinRoles.roles.")
          boolean builtInEnabled,
      @Key(
              value = "builtinRoles.roles",
              defaultValue = "{}",
              doc =
                  "Roles that cannot be changed through the API, as JSON: {\"name\":"
                      + " {\"privileges\": [{\"object_type\": \"Global\", \"object_name\": \"*\","
                      + " \"privilege\": \"CreateCollection\", \"db_name\": \"*\"}]}}.")
          String builtInJson) {}

  /// Broadcast concurrency and tombstone retention.
  public record Broadcasts(
      // Concurrent broadcast appends per CPU. The total is at least 256.
      @Key(
              value = "streaming.walBroadcaster.concurrencyRatio",
              defaultValue = "4",
              doc = Key.INTERNAL)
          int concurrencyRatio,
      // Interval between checks for expired tombstones.
      @Key(
              // The misspelling is Milvus's.
              value = "streaming.walBroadcaster.tombstone.checkInternal",
              unit = "s",
              defaultValue = "5m",
              doc = Key.INTERNAL,
              aliases = "streaming.walBroadcaster.tombstone.checkInterval")
          Duration tombstoneCheckInterval,
      @Key(
              value = "streaming.walBroadcaster.tombstone.maxCount",
              min = "0",
              defaultValue = "8192",
              doc =
                  "Maximum number of tombstones, the records of completed DDL operations. For those with"
                      + " idempotency keys, the limit applies to each user separately.")
          int tombstoneMaxCount,
      @Key(
              value = "streaming.walBroadcaster.tombstone.maxLifetime",
              min = "0",
              unit = "s",
              defaultValue = "24h",
              doc =
                  "Time for which a completed DDL operation and its idempotency key are remembered.")
          Duration tombstoneMaxLifetime) {}
}
