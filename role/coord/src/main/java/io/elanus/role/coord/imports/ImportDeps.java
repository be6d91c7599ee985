package io.elanus.role.coord.imports;

import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.TsoService;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/// The dependencies that all import jobs share.
record ImportDeps(
    DataLoop loop,
    ImportJobStore store,
    ImportAdmission admission,
    CatalogView catalog,
    TsoService tso,
    DataCoord dataCoord,
    QueryCoord queryCoord,
    ServiceRegistry<DataNodeService> nodes,
    Outcomes outcomes,
    ObjectStore objects,
    BiFunction<CallContext, CollectionMeta, CompletableFuture<?>> dropCollection) {
  /// Publishes the outcome of a job of a replicated cluster; see [ImportLog#publish].
  @FunctionalInterface
  interface Outcomes {
    CompletableFuture<?> publish(
        CallContext context, long jobId, CollectionMeta collection, Message.Broadcast outcome);
  }
}
