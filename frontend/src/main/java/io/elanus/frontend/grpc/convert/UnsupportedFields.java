package io.elanus.frontend.grpc.convert;

import com.google.protobuf.Message;
import com.google.protobuf.ProtocolMessageEnum;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.base.error.DbException;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.GetCompactionPlansRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.FieldPartialUpdateOp;
import java.util.List;
import java.util.Map;

/// Rejects request fields that ask for an [UnsupportedFeature]. A field that has its default value
/// asks for nothing. All methods throw PARAMETER_INVALID.
///
/// Thread-safe.
public final class UnsupportedFields {
  /// A field that was added after Milvus 2.6, and therefore arrives as an unknown field.
  private record NewerField(int number, String name, UnsupportedFeature feature) {}

  private static final Map<Class<? extends Message>, List<NewerField>> NEWER_FIELDS =
      Map.of(
          UpsertRequest.class,
          List.of(new NewerField(14, "write_condition", UnsupportedFeature.CONDITIONAL_UPSERT)),
          FieldPartialUpdateOp.class,
          List.of(new NewerField(3, "path", UnsupportedFeature.PATH_UPDATE)),
          DeleteRequest.class,
          List.of(new NewerField(9, "namespace", UnsupportedFeature.NAMESPACES)),
          SubSearchRequest.class,
          List.of(new NewerField(8, "function_chains", UnsupportedFeature.SUB_SEARCH_CHAINS)),
          GetCompactionPlansRequest.class,
          List.of(
              new NewerField(3, "collection_name", UnsupportedFeature.COMPACTION_HISTORY),
              new NewerField(4, "collection_id", UnsupportedFeature.COMPACTION_HISTORY)),
          CollectionSchema.class,
          List.of(
              new NewerField(11, "external_source", UnsupportedFeature.EXTERNAL_COLLECTIONS),
              new NewerField(12, "external_spec", UnsupportedFeature.EXTERNAL_COLLECTIONS)));

  private UnsupportedFields() {}

  /// Checks the fields that later Milvus versions added to `message`, but not to nested messages.
  public static void checkNewer(Message message) {
    UnknownFieldSet unknown = message.getUnknownFields();
    if (unknown.getSerializedSize() == 0) {
      return;
    }
    for (NewerField newer : NEWER_FIELDS.getOrDefault(message.getClass(), List.of())) {
      UnknownFieldSet.Field field = unknown.getField(newer.number());
      if (field.getVarintList().stream().anyMatch(value -> value != 0)
          || field.getLengthDelimitedList().stream().anyMatch(value -> !value.isEmpty())) {
        throw newer.feature().rejection(newer.name());
      }
    }
  }

  /// Checks a field that selects a past state. Both 0 and the largest unsigned value mean now.
  public static void checkTimeTravel(String name, long timestamp) {
    if (timestamp != 0 && timestamp != -1) {
      throw UnsupportedFeature.TIME_TRAVEL.rejection(name);
    }
  }

  static void checkNamespace(String namespace) {
    if (!namespace.isEmpty()) {
      throw UnsupportedFeature.NAMESPACES.rejection("namespace");
    }
  }

  /// Returns `value` unless this version does not know it, so that it is never taken for another.
  public static <E extends Enum<E> & ProtocolMessageEnum> E known(String name, E value) {
    if (value.name().equals("UNRECOGNIZED")) {
      throw DbException.invalid(
          name + " is not a value of " + value.getDescriptorForType().getName());
    }
    return value;
  }
}
