package io.elanus.server.config;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.ConfigBinder.Setting;
import io.elanus.base.config.Settings;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.frontend.accesslog.AccessLogConfig;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.ProtectionConfig;
import io.elanus.role.coord.imports.ImportConfig;
import io.elanus.role.coord.load.LoadConfig;
import io.elanus.role.coord.replication.ReplicationConfig;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.data.DataConfig;
import io.elanus.role.proxy.access.AccessConfig;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.quota.RateTable;
import io.elanus.role.query.QueryConfig;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.load.LoadDefaults;
import io.elanus.role.query.load.LoadedDataMemory;
import io.elanus.role.query.load.SegmentLoader;
import io.elanus.role.streaming.StreamingConfig;
import io.elanus.server.rpc.InternalAuthConfig;
import io.elanus.server.rpc.ReplicationTargets;
import io.elanus.server.rpc.ReplicationTlsConfig;
import io.elanus.server.transport.BrowserConfig;
import io.elanus.server.transport.PortConfig;
import io.elanus.server.transport.TlsConfig;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// The configuration record of every component, bound from one set of settings.
public record NodeSettings(
    ServerConfig server,
    PortConfig port,
    TlsConfig tls,
    AccessLogConfig accessLog,
    ClusterConfig cluster,
    BrowserConfig browsers,
    InternalAuthConfig internalAuth,
    ReplicationTlsConfig replicationTls,
    ReplicationTargets replicationTargets,
    ProxyConfig proxy,
    CoordConfig coord,
    DataCoordConfig dataCoord,
    LoadConfig queryCoord,
    ImportConfig importCoord,
    ReplicationConfig replication,
    StreamingConfig streamingNode,
    QueryConfig queryNode,
    LoadDefaults loadDefaults,
    DataConfig dataNode,
    MemoryConfig memory) {

  /// Returns the settings of the coordinator's DataCoord, QueryCoord and ImportCoord.
  public Coordinator.Options coordinatorOptions() {
    return new Coordinator.Options(dataCoord, queryCoord, importCoord, replication, Long.MAX_VALUE);
  }

  /// Creates the segment loader of this process's QueryNodes.
  public SegmentLoader segmentLoader(ObjectStore store, MemoryBudget budget, QueryMetrics metrics) {
    return new SegmentLoader(store, loadDefaults, new LoadedDataMemory(budget, metrics));
  }

  /// Returns every setting, for detecting unknown keys and generating the settings reference.
  public static List<Setting> declared() {
    List<Setting> settings = new ArrayList<>(ConfigBinder.settings(NodeSettings.class));
    settings.addAll(RateTable.settings());
    return settings;
  }

  /// Binds and validates every record. Throws `PARAMETER_INVALID` for an invalid value or an
  /// unsupported setting.
  public static NodeSettings bind(Settings settings) {
    UnsupportedSettings.reject(settings);
    boolean isExposed =
        isBeyondLoopback(ConfigBinder.bind(PortConfig.class, settings).bind())
            && !ConfigBinder.bind(ProtectionConfig.class, settings).allowsUnprotected();
    return ConfigBinder.bind(
        NodeSettings.class,
        settings.with(Map.of(AccessConfig.EXPOSED, Boolean.toString(isExposed))));
  }

  /// Returns whether other machines may reach the listen address `host`. One that cannot be
  /// resolved now may be resolved later, so it counts as reachable.
  public static boolean isBeyondLoopback(String host) {
    try {
      return !InetAddress.getByName(host).isLoopbackAddress();
    } catch (UnknownHostException _) {
      return true;
    }
  }
}
