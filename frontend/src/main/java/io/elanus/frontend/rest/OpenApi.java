package io.elanus.frontend.rest;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.route.RestRoute;
import java.util.List;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Generates the OpenAPI 3.1 document from the route declarations.
///
/// Thread-safe.
final class OpenApi {
  private OpenApi() {}

  /// Returns the JSON type of a body member, or `any` if it accepts several.
  static String typeOf(String member) {
    return switch (member) {
      case "data", "id", "text", "indexParams" -> "any";
      case "autoID",
          "ignoreGrowing",
          "isClustering",
          "partialUpdate",
          "strictGroupSize",
          "withDetail",
          "withHash" ->
          "boolean";
      case "dimension", "limit", "offset", "groupSize", "guaranteeTimestamp" -> "integer";
      case "jobID", "jobId", "collectionID", "fieldId" -> "integer";
      case "schema", "params", "properties", "function", "outputField", "fieldParams" -> "object";
      case "searchAggregation",
          "searchParams",
          "exprParams",
          "functionScore",
          "rerank",
          "options" ->
          "object";
      case "orderByFields",
          "ids",
          "fieldOps",
          "partitionNames",
          "outputFields",
          "search",
          "functionChains" ->
          "array";
      case "tags" -> "object";
      case "actions", "tagKeys" -> "array";
      case "propertyKeys", "files", "privileges", "segmentIDs", "analyzerNames" -> "array";
      default -> "string";
    };
  }

  /// Returns the document for `routes`, whose paths are relative to `prefix`.
  static ObjectNode document(String prefix, List<RestRoute> routes) {
    ObjectNode document = NODES.objectNode();
    document.put("openapi", "3.1.0");
    document.putObject("info").put("title", "Elanus REST API").put("version", "2");
    ObjectNode components = document.putObject("components");
    ObjectNode schemes = components.putObject("securitySchemes");
    schemes
        .putObject("token")
        .put("type", "http")
        .put("scheme", "bearer")
        .put("description", "user:password");
    schemes.putObject("basic").put("type", "http").put("scheme", "basic");
    components.putObject("schemas").set("Response", responseSchema());
    ArrayNode security = document.putArray("security");
    // The empty requirement makes authentication optional, because it can be disabled.
    security.addObject();
    security.addObject().putArray("token");
    security.addObject().putArray("basic");
    ObjectNode paths = document.putObject("paths");
    for (RestRoute route : routes) {
      paths.putObject(prefix + route.path()).set("post", describe(route));
    }
    return document;
  }

  private static ObjectNode responseSchema() {
    ObjectNode schema = NODES.objectNode().put("type", "object");
    ObjectNode members = schema.putObject("properties");
    members.putObject("code").put("type", "integer").put("description", "0 for success");
    members.putObject("message").put("type", "string").put("description", "The error message");
    members.putObject("data").put("description", "The result");
    schema.putArray("required").add("code");
    return schema;
  }

  private static ObjectNode describe(RestRoute route) {
    String path = route.path();
    ObjectNode out = NODES.objectNode();
    out.put("operationId", path.substring(1).replace('/', '_'));
    out.put("summary", route.summary());
    out.putArray("tags").add(path.substring(1, path.indexOf('/', 1)));
    ObjectNode body = NODES.objectNode().put("type", "object");
    ObjectNode members = body.putObject("properties");
    members.putObject("dbName").put("type", "string");
    route.members().forEach(name -> putType(members.putObject(name), name));
    if (path.startsWith("/entities/")) {
      members.putObject(RestCall.PRINCIPAL).put("type", "string");
      members.putObject(RestCall.SKIP_POLICIES).put("type", "boolean");
    }
    ArrayNode required = NODES.arrayNode();
    route.required().forEach(required::add);
    if (!required.isEmpty()) {
      body.set("required", required);
    }
    putJsonContent(out.putObject("requestBody").put("required", true)).set("schema", body);
    ObjectNode success = out.putObject("responses").putObject("200");
    success.put("description", "Success, or an error identified by its code");
    putJsonContent(success).putObject("schema").put("$ref", "#/components/schemas/Response");
    return out;
  }

  private static ObjectNode putJsonContent(ObjectNode parent) {
    return parent.putObject("content").putObject("application/json");
  }

  private static void putType(ObjectNode schema, String name) {
    String type = typeOf(name);
    if (!type.equals("any")) {
      schema.put("type", type);
    }
    if (type.equals("array")) {
      schema.putObject("items");
    }
  }
}
