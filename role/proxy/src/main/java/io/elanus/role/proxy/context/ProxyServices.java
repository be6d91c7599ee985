package io.elanus.role.proxy.context;

import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;

/// The services of other roles that a proxy calls.
///
/// @param streaming routes each call to the StreamingNode that owns the channel
/// @param delegators the shard delegators, by QueryNode
public record ProxyServices(
    TsoService tso,
    CatalogService catalog,
    DataCoordService data,
    QueryCoordService query,
    StreamingService streaming,
    ServiceRegistry<DelegatorService> delegators,
    ReplicationService replication) {}
