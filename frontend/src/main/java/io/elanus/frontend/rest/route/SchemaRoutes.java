package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestIndexParams;
import io.elanus.frontend.rest.convert.RestSchemas;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/collections` routes that add, alter and drop fields and functions.
///
/// Thread-safe.
final class SchemaRoutes {
  private final ProxyApi proxy;

  SchemaRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/collections/fields/add", Operation.ADD_COLLECTION_FIELD)
            .summary("Adds a field")
            .required("collectionName", "schema")
            .ddl(proxy, SchemaRoutes::addField),
        RestRoute.post("/collections/struct_fields/add", Operation.ADD_COLLECTION_STRUCT_FIELD)
            .summary("Adds a struct array field")
            .required("collectionName", "schema")
            .ddl(proxy, SchemaRoutes::addStruct),
        RestRoute.post("/collections/fields/alter_properties", Operation.ALTER_COLLECTION_FIELD)
            .summary("Sets field parameters")
            .required("collectionName", "fieldName", "fieldParams")
            .ddl(proxy, SchemaRoutes::alterField),
        RestRoute.post("/collections/fields/drop", Operation.ALTER_COLLECTION_SCHEMA)
            .summary("Drops a field by name or ID")
            .required("collectionName")
            .optional("fieldName", "fieldId")
            .ddl(proxy, SchemaRoutes::dropField),
        RestRoute.post("/collections/add_function", Operation.ADD_COLLECTION_FUNCTION)
            .summary("Adds a function")
            .required("collectionName", "function")
            .ddl(proxy, SchemaRoutes::addFunction),
        RestRoute.post("/collections/alter_function", Operation.ALTER_COLLECTION_FUNCTION)
            .summary("Alters a function")
            .required("collectionName", "functionName", "function")
            .ddl(proxy, SchemaRoutes::alterFunction),
        RestRoute.post("/collections/drop_function", Operation.DROP_COLLECTION_FUNCTION)
            .summary("Drops a function")
            .required("collectionName", "functionName")
            .ddl(proxy, SchemaRoutes::dropFunction),
        RestRoute.post("/collections/add_function_field", Operation.ALTER_COLLECTION_SCHEMA)
            .summary("Adds a function and its output field")
            .required("collectionName", "function", "outputField")
            .optional("indexParams")
            .ddl(proxy, SchemaRoutes::addFunctionField),
        RestRoute.post("/collections/drop_function_field", Operation.ALTER_COLLECTION_SCHEMA)
            .summary("Drops a function and its output field")
            .required("collectionName", "functionName")
            .ddl(proxy, SchemaRoutes::dropFunctionField));
  }

  private static DdlRequest alterField(RestCall call) {
    return new DdlRequest.AlterField(
        call.database(),
        call.collectionName(),
        call.requireString("fieldName"),
        call.requireProperties("fieldParams"),
        /* deleteKeys= */ List.of());
  }

  private static DdlRequest addField(RestCall call) {
    JsonNode field = call.requireNode("schema");
    if (RestSchemas.isStruct(field)) {
      throw DbException.invalid(
          "StructArray field must be added through /v2/vectordb/collections/struct_fields/add");
    }
    return new DdlRequest.AddField(
        call.database(), call.collectionName(), RestSchemas.readField(field, /* autoId= */ false));
  }

  private static DdlRequest addStruct(RestCall call) {
    String collection = call.collectionName();
    JsonNode schema = call.requireNode("schema");
    if (!RestSchemas.isStruct(schema)) {
      throw DbException.invalid(
          "schema should be an ArrayOfStruct; use /v2/vectordb/collections/fields/add"
              + " for other types");
    }
    StructSchema struct = RestSchemas.readStruct(schema);
    return new DdlRequest.AddStruct(
        call.database(), collection, struct, RestSchemas.readStructFields(struct, schema));
  }

  private static DdlRequest dropField(RestCall call) {
    String collection = call.collectionName();
    String field = call.getString("fieldName", "");
    long id = call.getLong("fieldId", 0);
    if (field.isEmpty() == (id == 0)) {
      throw DbException.invalid("exactly one of fieldName or fieldId is required");
    }
    return id == 0
        ? new DdlRequest.DropField(call.database(), collection, field, /* id= */ null)
        : new DdlRequest.DropField(call.database(), collection, /* name= */ null, new FieldId(id));
  }

  private static DdlRequest addFunction(RestCall call) {
    return new DdlRequest.AddFunction(call.database(), call.collectionName(), function(call));
  }

  private static DdlRequest addFunctionField(RestCall call) {
    String collection = call.collectionName();
    FieldSchema field = RestSchemas.readField(call.requireNode("outputField"), /* autoId= */ false);
    ObjectNode index = JsonMembers.getObjectOrEmpty(call.body(), "indexParams");
    String indexed = JsonMembers.getString(index, "fieldName", field.name());
    if (!indexed.equals(field.name())) {
      throw DbException.invalid("indexParams.fieldName", field.name(), indexed);
    }
    return new DdlRequest.AddFunctionField(
        field, function(call), RestIndexParams.read(call, collection, field.name().strip(), index));
  }

  private static DdlRequest dropFunctionField(RestCall call) {
    return new DdlRequest.DropFunctionFields(
        call.database(), call.collectionName(), call.requireString("functionName"));
  }

  private static DdlRequest alterFunction(RestCall call) {
    String collection = call.collectionName();
    String expectedName = functionName(call);
    FunctionSchema function = function(call);
    if (!function.name().equals(expectedName)) {
      throw DbException.invalid("invalid function config, name not match");
    }
    return new DdlRequest.AlterFunction(call.database(), collection, function);
  }

  private static DdlRequest dropFunction(RestCall call) {
    return new DdlRequest.DropFunction(call.database(), call.collectionName(), functionName(call));
  }

  private static FunctionSchema function(RestCall call) {
    call.requireNode("function");
    return RestSchemas.readFunction(JsonMembers.getObjectOrEmpty(call.body(), "function"));
  }

  /// Milvus documents this member as `FunctionName`, so both spellings are accepted.
  private static String functionName(RestCall call) {
    String name = call.getString("FunctionName", "");
    return name.isEmpty() ? call.requireString("functionName") : name;
  }
}
