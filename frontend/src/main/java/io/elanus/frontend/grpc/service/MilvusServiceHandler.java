package io.elanus.frontend.grpc.service;

import io.elanus.base.time.Clock;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.role.proxy.api.ProxyApi;
import io.grpc.BindableService;
import io.grpc.ServerServiceDefinition;

/// The bindable Milvus gRPC service. It consists of the 2.6 service and the RPCs that later Milvus
/// versions added. Must be bound behind
/// [io.elanus.frontend.grpc.interceptor.CallContextInterceptor].
///
/// Thread-safe. Runs on event loops and never blocks.
public final class MilvusServiceHandler implements BindableService {
  private final ProxyApi proxy;
  private final ProxyInfo localNode;
  private final Clock clock;

  public MilvusServiceHandler(ProxyApi proxy, ProxyInfo localNode, Clock clock) {
    this.proxy = proxy;
    this.localNode = localNode;
    this.clock = clock;
  }

  @Override
  public ServerServiceDefinition bindService() {
    RpcRegistry rpcs = new RpcRegistry(proxy);
    DataCalls data = new DataCalls(proxy);
    data.register(rpcs);
    new AliasCalls(proxy).register(rpcs);
    new AnalyzerCalls(proxy).register(rpcs);
    new CollectionCalls(proxy).register(rpcs);
    new DatabaseCalls(proxy).register(rpcs);
    new DummyCalls(data).register(rpcs);
    new FileResourceCalls(proxy).register(rpcs);
    new FlushCalls(proxy).register(rpcs);
    new GrantCalls(proxy).register(rpcs);
    new ImportCalls(proxy).register(rpcs);
    new IndexCalls(proxy).register(rpcs);
    new LoadCalls(proxy, localNode).register(rpcs);
    new PartitionCalls(proxy).register(rpcs);
    new PrivilegeGroupCalls(proxy).register(rpcs);
    new RbacBackupCalls(proxy).register(rpcs);
    new ReplicationCalls(proxy, clock).register(rpcs);
    new ResourceGroupCalls(proxy, localNode).register(rpcs);
    new RoleCalls(proxy).register(rpcs);
    new RowPolicyCalls(proxy).register(rpcs);
    new SegmentCalls(proxy).register(rpcs);
    new SystemCalls(proxy, localNode).register(rpcs);
    new UserCalls(proxy).register(rpcs);
    StubCalls.register(rpcs);
    new SchemaCalls(proxy).register(rpcs);
    new SnapshotCalls(proxy).register(rpcs);
    return rpcs.build();
  }
}
