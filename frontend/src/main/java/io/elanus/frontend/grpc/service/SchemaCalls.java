package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.convert.SchemaConverter;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.newer.AddCollectionStructFieldRequest;
import io.elanus.wire.proto.newer.AddedField;
import io.elanus.wire.proto.newer.AlterCollectionSchemaRequest;
import io.elanus.wire.proto.newer.AlterCollectionSchemaResponse;
import io.elanus.wire.proto.newer.SchemaAddition;
import io.elanus.wire.proto.newer.SchemaDrop;
import io.elanus.wire.proto.newer.SchemasGrpc;
import io.elanus.wire.proto.schema.StructArrayFieldSchema;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.Map;

/// Handles the schema change RPCs that were added after Milvus 2.6.
///
/// Thread-safe.
final class SchemaCalls {
  private final ProxyApi proxy;

  SchemaCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.unary(SchemasGrpc.getAlterCollectionSchemaMethod(), this::alterCollectionSchema);
    rpcs.ddl(SchemasGrpc.getAddCollectionStructFieldMethod(), SchemaCalls::toAddStruct);
  }

  private void alterCollectionSchema(
      AlterCollectionSchemaRequest request,
      StreamObserver<AlterCollectionSchemaResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.ddl(context, toDdl(database, request)),
        _ -> response(WireStatus.success()),
        SchemaCalls::response);
  }

  private static DdlRequest toAddStruct(AddCollectionStructFieldRequest request) {
    StructArrayFieldSchema added = request.getStructArrayFieldSchema();
    return new DdlRequest.AddStruct(
        CallContextInterceptor.database(request.getDbName()),
        request.getCollectionName(),
        SchemaConverter.readStruct(added),
        SchemaConverter.readStructFields(added));
  }

  private static AlterCollectionSchemaResponse response(Status status) {
    return AlterCollectionSchemaResponse.newBuilder().setAlterStatus(status).build();
  }

  private static DdlRequest toDdl(String database, AlterCollectionSchemaRequest request) {
    String collection = request.getCollectionName();
    return switch (request.getAction().getOpCase()) {
      case ADD_REQUEST -> toAddDdl(database, collection, request.getAction().getAddRequest());
      case DROP_REQUEST -> toDropDdl(database, collection, request.getAction().getDropRequest());
      case OP_NOT_SET ->
          throw DbException.invalid("unknown action type in alter collection schema request");
    };
  }

  private static DdlRequest toAddDdl(String database, String collection, SchemaAddition add) {
    int fields = add.getFieldInfosCount();
    int functions = add.getFuncSchemaCount();
    if (fields + functions == 0) {
      throw DbException.invalid("fieldInfos and function schema are both empty");
    }
    if (functions > 1) {
      throw DbException.invalid("For now, at most one function schema is supported");
    }
    if (fields > 1) {
      throw DbException.invalid("For now, only one field info is supported");
    }
    // One function together with its output field.
    if (fields + functions == 2) {
      return toAddFunctionField(database, collection, add);
    }
    if (add.getDoPhysicalBackfill()) {
      throw unsupported("do_physical_backfill");
    }
    if (functions == 1) {
      return new DdlRequest.AddFunction(
          database, collection, SchemaConverter.readFunction(add.getFuncSchema(0)));
    }
    AddedField field = add.getFieldInfos(0);
    if (!field.getIndexName().isEmpty() || field.getExtraParamsCount() > 0) {
      throw unsupported("adding a field together with an index");
    }
    return new DdlRequest.AddField(
        database, collection, SchemaConverter.readField(field.getFieldSchema()));
  }

  private static DdlRequest toAddFunctionField(
      String database, String collection, SchemaAddition add) {
    AddedField field = add.getFieldInfos(0);
    return new DdlRequest.AddFunctionField(
        SchemaConverter.readField(field.getFieldSchema()),
        SchemaConverter.readFunction(add.getFuncSchema(0)),
        new DdlRequest.CreateIndex(
            database,
            collection,
            field.getFieldSchema().getName().strip(),
            field.getIndexName(),
            KeyValuePairs.toMap(field.getExtraParamsList()),
            /* buildParams= */ Map.of()));
  }

  private static DbException unsupported(String feature) {
    return DbException.withMessagePrefix(
        ErrorCode.UNIMPLEMENTED, feature + " is not supported yet");
  }

  private static DdlRequest toDropDdl(String database, String collection, SchemaDrop drop) {
    return switch (drop.getIdentifierCase()) {
      case FIELD_NAME ->
          new DdlRequest.DropField(database, collection, drop.getFieldName(), /* id= */ null);
      case FIELD_ID ->
          new DdlRequest.DropField(
              database, collection, /* name= */ null, new FieldId(drop.getFieldId()));
      case FUNCTION_NAME -> {
        if (!drop.getDropFunctionOutputFields()) {
          throw DbException.invalid(
              "detaching a function without dropping its output field is not supported;"
                  + " drop_function always removes the function together with its output field: "
                  + drop.getFunctionName());
        }
        yield new DdlRequest.DropFunctionFields(database, collection, drop.getFunctionName());
      }
      case IDENTIFIER_NOT_SET ->
          throw DbException.withMessagePrefix(
              ErrorCode.PARAMETER_MISSING,
              "drop request must specify field_name, field_id, or function_name");
    };
  }
}
