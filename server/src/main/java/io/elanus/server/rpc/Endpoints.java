package io.elanus.server.rpc;

import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.FailsafeService;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.ProbeService;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.RequestService;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.WalRetention;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// The table of internal RPCs, from which both servers and clients are built. Every instance method
/// of a service interface is an RPC, so renaming either changes the wire format.
final class Endpoints {
  /// The endpoints of each `wire.service` interface, ordered by name.
  static final Map<Class<?>, List<Endpoint<?, ?>>> ALL =
      Stream.<Class<?>>of(
              BroadcastService.class,
              CatalogService.class,
              DataCoordService.class,
              DataNodeService.class,
              DelegatorService.class,
              FailsafeService.class,
              NodeService.class,
              ProbeService.class,
              ProxyCacheService.class,
              QueryCoordService.class,
              QueryNodeService.class,
              QuotaService.class,
              ReplicationService.class,
              RequestService.class,
              StreamingService.class,
              TailService.class,
              TsoService.class,
              WalRetention.class)
          .collect(Collectors.toUnmodifiableMap(service -> service, Endpoints::derive));

  private Endpoints() {}

  /// Returns the endpoints of `service`.
  static List<Endpoint<?, ?>> of(Class<?> service) {
    List<Endpoint<?, ?>> endpoints = ALL.get(service);
    if (endpoints == null) {
      throw new IllegalArgumentException(service + " is not an internal service");
    }
    return endpoints;
  }

  private static List<Endpoint<?, ?>> derive(Class<?> service) {
    return Arrays.stream(service.getMethods())
        .filter(method -> !Modifier.isStatic(method.getModifiers()))
        .<Endpoint<?, ?>>map(method -> Endpoint.of(service, method))
        .sorted(Comparator.comparing(Endpoint::name))
        .toList();
  }
}
