package io.elanus.frontend.rest.route;

import io.elanus.base.schema.ModelId;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.AdminApi.LocalModel;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import java.util.List;
import tools.jackson.databind.node.ObjectNode;

/// The `/models` routes, which manage the models of the `onnx` provider. Milvus does not have them.
///
/// Thread-safe.
final class ModelRoutes {
  private final ProxyApi proxy;

  ModelRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/models/cancel_install", Operation.INSTALL_MODEL)
            .summary("Ends the download of a model")
            .required("modelName")
            .optional("modelDigest", "modelRevision")
            .handler(call ->
                proxy
                    .cancelModelInstall(call.context(), modelOf(call))
                    .thenApply(ModelRoutes::toJson)),
        RestRoute.post("/models/describe", Operation.DESCRIBE_MODEL)
            .summary("Returns the state and the dimension of a local model")
            .required("modelName")
            .optional("modelDigest", "modelRevision")
            .handler(call ->
                proxy.describeModel(call.context(), modelOf(call)).thenApply(ModelRoutes::toJson)),
        RestRoute.post("/models/install", Operation.INSTALL_MODEL)
            .summary("Starts to download a model from the model hub")
            .required("modelName")
            .optional("modelDigest", "modelRevision")
            .handler(call ->
                proxy.installModel(call.context(), modelOf(call)).thenApply(ModelRoutes::toJson)),
        RestRoute.post("/models/list", Operation.DESCRIBE_MODEL)
            .summary("Lists the installed local models")
            .handler(call -> proxy.listModels(call.context()).thenApply(RestJson::names)));
  }

  private static ModelId modelOf(RestCall call) {
    return new ModelId(
        call.requireString("modelName"),
        call.getString("modelDigest", ""),
        call.getString("modelRevision", ""));
  }

  private static ObjectNode toJson(LocalModel model) {
    return RestJson.data(
        RestJson.NODES
            .objectNode()
            .put("state", model.state())
            .put("downloadedBytes", model.downloadedBytes())
            .put("totalBytes", model.totalBytes())
            .put("dimension", model.dimension())
            .put("failReason", model.failReason())
            .put("notice", model.notice()));
  }
}
