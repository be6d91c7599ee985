package io.elanus.frontend.rest.route;

import io.elanus.base.time.Clock;
import io.elanus.role.proxy.api.ProxyApi;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// The list of all REST v2 routes.
///
/// Thread-safe.
public final class RestV2Routes {
  private RestV2Routes() {}

  /// Returns the routes, sorted by path, with handlers that call `proxy`.
  ///
  /// @param clock times the spans of explained reads
  public static List<RestRoute> create(ProxyApi proxy, Clock clock) {
    List<RestRoute> routes = new ArrayList<>();
    routes.addAll(new AliasRoutes(proxy).routes());
    routes.addAll(new AnalyzerRoutes(proxy).routes());
    routes.addAll(new CollectionRoutes(proxy).routes());
    routes.addAll(new DatabaseRoutes(proxy).routes());
    routes.addAll(new EntityRoutes(proxy).routes());
    routes.addAll(new FileResourceRoutes(proxy).routes());
    routes.addAll(new ImportRoutes(proxy).routes());
    routes.addAll(new IndexRoutes(proxy).routes());
    routes.addAll(new LoadRoutes(proxy).routes());
    routes.addAll(new ModelRoutes(proxy).routes());
    routes.addAll(new PartitionRoutes(proxy).routes());
    routes.addAll(new PrivilegeGroupRoutes(proxy).routes());
    routes.addAll(new QueryRoutes(proxy, clock).routes());
    routes.addAll(new QuotaRoutes(proxy).routes());
    routes.addAll(new RequestRoutes(proxy).routes());
    routes.addAll(new RoleRoutes(proxy).routes());
    routes.addAll(new RowPolicyRoutes(proxy).routes());
    routes.addAll(new SchemaRoutes(proxy).routes());
    routes.addAll(new SearchRoutes(proxy, clock).routes());
    routes.addAll(new SegmentRoutes(proxy).routes());
    routes.addAll(new RecoveryRoutes(proxy).routes());
    routes.addAll(new SnapshotRoutes(proxy).routes());
    routes.addAll(new UserRoutes(proxy).routes());
    routes.sort(Comparator.comparing(RestRoute::path));
    return List.copyOf(routes);
  }
}
