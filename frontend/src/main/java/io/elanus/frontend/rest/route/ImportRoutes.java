package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.error.DbException;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.DdlRequest;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/jobs/import` routes.
///
/// Thread-safe.
final class ImportRoutes {
  private final ProxyApi proxy;

  ImportRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/jobs/import/create", Operation.IMPORT)
            .summary("Starts a bulk import from files")
            .required("collectionName", "files")
            .optional("partitionName", "options")
            .actsOnRows()
            .handler(this::create),
        RestRoute.post("/jobs/import/list", Operation.LIST_IMPORTS)
            .summary("Lists the import jobs of a database or collection")
            .optional("collectionName")
            .handler(this::list),
        RestRoute.post("/jobs/import/describe", Operation.GET_IMPORT_STATE)
            .summary("Returns the state and progress of an import job")
            .required("jobId")
            .handler(this::describe),
        RestRoute.post("/jobs/import/get_progress", Operation.GET_IMPORT_STATE)
            .summary("Alias of /jobs/import/describe")
            .required("jobId")
            .handler(this::describe),
        RestRoute.post("/jobs/import/commit", Operation.IMPORT)
            .summary("Commits an import job, making its rows visible")
            .required("jobId")
            .ddl(proxy, call -> new DdlRequest.EndImport(jobId(call), /* commit= */ true)),
        RestRoute.post("/jobs/import/abort", Operation.IMPORT)
            .summary("Aborts an import job, discarding its rows")
            .required("jobId")
            .ddl(proxy, call -> new DdlRequest.EndImport(jobId(call), /* commit= */ false)));
  }

  private CompletableFuture<ObjectNode> create(RestCall call) {
    DdlRequest.Import request =
        new DdlRequest.Import(
            call.database(),
            strictString("collectionName", call.requireNode("collectionName")),
            strictString(call, "partitionName"),
            files(call.requireNode("files")),
            options(call));
    return proxy
        .ddl(call.context(), request)
        .thenApply(response -> {
          ObjectNode data = NODES.objectNode();
          data.put("jobId", Long.toString(response.jobId()));
          return RestJson.data(data);
        });
  }

  /// Reads the file groups. A group is one row-based file, or several files with one column each.
  private static List<List<String>> files(JsonNode groups) {
    List<List<String>> files = new ArrayList<>();
    if (!groups.isArray() || !groups.valueStream().allMatch(JsonNode::isArray)) {
      throw JsonMembers.wrongType("files", "an array of arrays of strings", groups);
    }
    for (JsonNode group : groups) {
      files.add(group.valueStream().map(file -> strictString("files", file)).toList());
    }
    return files;
  }

  /// Returns the job ID, which clients spell `jobId` or `jobID`.
  static long jobId(RestCall call) {
    String key = call.body().has("jobID") ? "jobID" : "jobId";
    String text = strictString(key, call.requireNode(key));
    try {
      return Long.parseLong(text);
    } catch (NumberFormatException e) {
      throw DbException.invalid("parse job id failed", "int64 jobId", text).causedBy(e);
    }
  }

  /// Requires a JSON string. A wrongly coerced value would fail only later, in the background job.
  private static String strictString(String key, JsonNode node) {
    if (!node.isString()) {
      throw JsonMembers.wrongType(key, "a string", node);
    }
    return node.stringValue();
  }

  private static String strictString(RestCall call, String key) {
    JsonNode node = call.body().get(key);
    return node == null || node.isNull() ? "" : strictString(key, node);
  }

  private static Map<String, String> options(RestCall call) {
    Map<String, String> options = new TreeMap<>();
    JsonMembers.getObjectOrEmpty(call.body(), "options")
        .forEachEntry((name, value) -> options.put(name, strictString("options." + name, value)));
    return options;
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .listImports(call.context(), call.database(), strictString(call, "collectionName"))
        .thenApply(found -> {
          ObjectNode data = NODES.objectNode();
          ArrayNode records = data.putArray("records");
          found.imports().forEach(job -> records.add(summary(job)));
          return RestJson.data(data);
        });
  }

  private static ObjectNode summary(ImportStatus job) {
    ObjectNode out = NODES.objectNode();
    out.put("jobId", Long.toString(job.jobId()));
    out.put("collectionName", job.target().name());
    out.put("state", stateName(job.phase()));
    out.put("progress", job.progress());
    if (!job.reason().isEmpty()) {
      out.put("reason", job.reason());
    }
    return out;
  }

  private static String stateName(ImportPhase phase) {
    return switch (phase) {
      case PENDING -> "Pending";
      case PRE_IMPORTING, IMPORTING, INDEX_BUILDING -> "Importing";
      case UNCOMMITTED -> "Uncommitted";
      case COMMITTING -> "Committing";
      case COMPLETED -> "Completed";
      case FAILED -> "Failed";
    };
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    return proxy
        .importStatus(call.context(), jobId(call))
        .thenApply(job -> RestJson.data(details(job)));
  }

  private static ObjectNode details(ImportStatus job) {
    String finished = formatTime(job.times().finishedMs());
    ObjectNode out = summary(job);
    out.put("createTime", formatTime(job.times().createdMs()));
    out.put("completeTime", finished);
    out.put("importedRows", job.importedRows());
    out.put("totalRows", job.totalRows());
    out.put("fileSize", job.files().stream().mapToLong(ImportStatus.File::sizeBytes).sum());
    ArrayNode files = out.putArray("details");
    for (ImportStatus.File file : job.files()) {
      long percent =
          file.totalRows() == 0
              ? (job.phase() == ImportPhase.COMPLETED ? 100 : 0)
              : 100 * file.importedRows() / file.totalRows();
      files
          .addObject()
          .put("fileName", file.path())
          .put("fileSize", file.sizeBytes())
          .put("progress", percent)
          .put("completeTime", finished)
          .put("state", stateName(job.phase()))
          .put("importedRows", file.importedRows())
          .put("totalRows", file.totalRows());
    }
    return out;
  }

  /// Formats epoch milliseconds. 0, the completion time of an unfinished job, yields an empty
  /// string.
  private static String formatTime(long ms) {
    return ms == 0 ? "" : Instant.ofEpochMilli(ms).truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
