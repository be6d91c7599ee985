/// The interfaces through which roles call each other. Roles never import one another; the `server`
/// module connects them in process or over gRPC.
///
/// | provider | interfaces |
/// | --- | --- |
/// | coordinator | [CatalogService], [DataCoordService], [QueryCoordService], [TsoService], [QuotaService], [BroadcastService] |
/// | StreamingNode | [StreamingService], [DelegatorService], [WalTail] |
/// | QueryNode | [QueryNodeService], and [DelegatorService] for collections with several replicas |
/// | DataNode | [DataNodeService] |
/// | proxy | [ProxyCacheService] |
///
/// Every service method takes a [CallContext] and one request record, and returns a future that
/// fails only with a `DbException`. Methods document their specific error codes. In addition, any
/// call can fail because its deadline passed or its provider is unavailable, in which case it may
/// still have taken effect. Static methods are not RPCs: each declares a [MetadataRead] that
/// clients may run through a proxy.
///
/// In-process calls pass records by reference, so neither side may modify their arrays or
/// collections. Method names and component names are part of the RPC format.
@NullMarked
package io.elanus.wire.service;

import org.jspecify.annotations.NullMarked;
