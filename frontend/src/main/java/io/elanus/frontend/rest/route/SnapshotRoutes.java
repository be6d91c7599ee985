package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.validation.SnapshotRequestValidator;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.History;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/jobs/snapshot` routes, which create, drop, export and restore snapshots.
///
/// Thread-safe.
final class SnapshotRoutes {
  private final ProxyApi proxy;

  SnapshotRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/jobs/snapshot/create", Operation.CREATE_SNAPSHOT)
            .summary("Creates a snapshot, optionally of a past time")
            .required("collectionName", "snapshotName")
            .optional("description", "asOf")
            .ddl(proxy, SnapshotRoutes::create),
        RestRoute.post("/jobs/snapshot/drop", Operation.DROP_SNAPSHOT)
            .summary("Drops a snapshot")
            .required("collectionName", "snapshotName")
            .ddl(proxy, SnapshotRoutes::drop),
        RestRoute.post("/jobs/snapshot/export", Operation.EXPORT_SNAPSHOT)
            .summary("Exports a snapshot to the object store")
            .required("collectionName", "snapshotName", "targetS3Path")
            .optional("externalSpec")
            .handler(this::export),
        RestRoute.post("/jobs/snapshot/restore_external", Operation.RESTORE_EXTERNAL_SNAPSHOT)
            .summary("Restores an exported snapshot")
            .required("targetCollectionName", "snapshotMetadataURI")
            .optional("externalSpec")
            .handler(this::restore),
        RestRoute.post("/jobs/snapshot/describe", Operation.GET_RESTORE_SNAPSHOT_STATE)
            .summary("Returns the state and progress of a restore job")
            .required("jobId")
            .handler(this::describe),
        RestRoute.post("/jobs/snapshot/list", Operation.LIST_RESTORE_SNAPSHOT_JOBS)
            .summary("Lists the restore jobs of a database or collection")
            .optional("collectionName")
            .handler(this::list));
  }

  private static DdlRequest create(RestCall call) {
    JsonNode asOf = call.body().get("asOf");
    History.Time time =
        asOf == null || asOf.isNull() ? null : History.parse(JsonMembers.asString(asOf));
    return new DdlRequest.CreateSnapshot(
        call.database(),
        call.collectionName(),
        call.requireString("snapshotName"),
        call.getString("description", ""),
        time == null ? null : time.ts(),
        time != null && time.isTimeOfDay());
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DropSnapshot(
        call.database(), call.collectionName(), call.requireString("snapshotName"));
  }

  private CompletableFuture<ObjectNode> export(RestCall call) {
    CollectionTarget target = CollectionTarget.of(call.database(), call.collectionName());
    String name = call.requireString("snapshotName");
    String directory = call.requireString("targetS3Path");
    SnapshotRequestValidator.rejectExternalSpec(call.getString("externalSpec", ""));
    return proxy
        .exportSnapshot(call.context(), target, name, directory)
        .thenApply(exported ->
            RestJson.data(NODES.objectNode().put("snapshotMetadataURI", exported.uri())));
  }

  private CompletableFuture<ObjectNode> restore(RestCall call) {
    String target = call.requireString("targetCollectionName");
    String uri = call.requireString("snapshotMetadataURI");
    SnapshotRequestValidator.rejectExternalSpec(call.getString("externalSpec", ""));
    return proxy
        .ddl(call.context(), new DdlRequest.RestoreExternalSnapshot(uri, call.database(), target))
        .thenApply(response -> RestJson.data("jobId", response.jobId()));
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    return proxy
        .restoreStatus(call.context(), ImportRoutes.jobId(call))
        .thenApply(job -> RestJson.data(summary(job)));
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .listRestores(call.context(), call.database(), call.getString("collectionName", ""))
        .thenApply(found -> {
          ObjectNode data = NODES.objectNode();
          ArrayNode records = data.putArray("records");
          found.restores().stream()
              .filter(job -> job.database().equals(call.database()))
              .forEach(job -> records.add(summary(job)));
          return RestJson.data(data);
        });
  }

  private static ObjectNode summary(RestoreStatus restore) {
    // Restore jobs share the status type of import jobs.
    ImportStatus job = restore.job();
    return NODES
        .objectNode()
        .put("jobId", job.jobId())
        .put("snapshotName", restore.snapshot())
        .put("dbName", restore.database())
        .put("collectionName", job.target().name())
        .put("state", restore.state())
        .put("progress", job.progress())
        .put("reason", job.reason())
        .put("startTime", job.times().createdMs())
        .put("timeCost", job.times().durationMs());
  }
}
