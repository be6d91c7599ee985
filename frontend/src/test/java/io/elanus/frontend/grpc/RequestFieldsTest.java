package io.elanus.frontend.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import io.elanus.frontend.grpc.convert.RequestReader;
import io.elanus.wire.proto.chain.FunctionChain;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.newer.SearchRequestPart;
import io.elanus.wire.proto.policies.RowPoliciesProto;
import io.elanus.wire.proto.schema.CollectionSchema;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Checks that no field of a request is ignored by accident. A field is read if a class that serves
/// gRPC calls refers to one of its getters. Every other field must be listed here with the reason
/// why ignoring it changes nothing for the client.
class RequestFieldsTest {
  /// The RPCs that fail whatever their request contains.
  private static final List<String> FAILING_RPCS =
      List.of(
          "CalcDistance",
          "ListIndexedSegment",
          "DescribeSegmentIndexData",
          "ReplicateMessage",
          "AddUserTags",
          "DeleteUserTags",
          "GetUserTags",
          "ListUsersWithTag");

  private static final String IGNORED_FIELDS =
      """
      # The request also names its object, and Milvus uses only that name.
      AddCollectionFieldRequest.collectionID
      AddCollectionFunctionRequest.collectionID
      AlterCollectionFunctionRequest.collectionID
      AlterCollectionRequest.collectionID
      AlterDatabaseRequest.db_id
      DropCollectionFunctionRequest.collectionID
      FieldData.field_id
      FunctionSchema.input_field_ids
      FunctionSchema.output_field_ids

      # The server derives the value from the schema or from the rest of the request.
      ArrayArray.element_type
      CollectionSchema.dbName
      CollectionSchema.version
      DeleteRequest.hash_keys
      FieldSchema.is_function_output
      FieldSchema.state
      ImportRequest.row_based
      InsertRequest.hash_keys
      OperatePrivilegeRequest.version
      PlaceholderValue.element_level
      SparseFloatArray.dim
      UpsertRequest.hash_keys

      # Milvus ignores it too.
      CollectionSchema.autoID
      CreateCredentialRequest.created_utc_timestamps
      CreateCredentialRequest.modified_utc_timestamps
      FieldSchema.index_params
      HybridSearchRequest.not_return_all_meta
      ImportRequest.channel_names
      ImportRequest.clustering_info
      PlaceholderValue.tag
      QueryRequest.not_return_all_meta
      SearchRequest.dsl_type
      SearchRequest.not_return_all_meta
      SubSearchRequest.dsl_type
      UpdateCredentialRequest.created_utc_timestamps
      UpdateCredentialRequest.modified_utc_timestamps

      # It only describes the client.
      ClientInfo.host
      ClientInfo.local_time
      ClientInfo.reserved
      ClientInfo.sdk_version
      ClientInfo.user

      # The server always does or returns at least what any value asks for.
      DeleteRequest.consistency_level
      DescribeIndexRequest.field_name
      DescribeIndexRequest.timestamp
      FlushAllRequest.db_name
      FlushAllRequest.flush_targets
      GetFlushAllStateRequest.db_name
      GetFlushAllStateRequest.flush_targets
      GetIndexStatisticsRequest.timestamp
      GetReplicasRequest.with_shard_nodes
      LoadCollectionRequest.refresh
      LoadPartitionsRequest.refresh

      # It only tunes cost or layout.
      LoadCollectionRequest.skip_load_dynamic_field
      LoadPartitionsRequest.skip_load_dynamic_field
      ManualCompactionRequest.channel
      ManualCompactionRequest.l0Compaction
      ManualCompactionRequest.partition_id
      ManualCompactionRequest.segment_ids
      RestoreSnapshotRequest.rewrite_data

      # It belongs to Milvus's log format. Elanus's own messages are complete in the payload.
      ImmutableMessage.id
      ImmutableMessage.properties
      MessageID.WAL_name
      ReplicateMessage.source_cluster_id

      # It is rejected by its oneof case or its field number, without a getter.
      BytesArray.data
      ScalarField.geometry_data
      ScalarField.timestamptz_data
      SearchRequestPart.function_chains
      """;

  @Test
  void everyFieldIsReadOrClassified() throws Exception {
    Set<String> getters = calledGetters();
    Set<String> unread = new TreeSet<>();
    Set<Descriptor> visited = new HashSet<>();
    requestTypes().forEach(type -> collectUnread(type, getters, visited, unread));

    // Also fails for a listed field that is read by now, or no longer exists.
    assertThat(unread)
        .containsExactlyInAnyOrderElementsOf(
            IGNORED_FIELDS
                .lines()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .toList());
  }

  private static List<Descriptor> requestTypes() {
    // These arrive serialized in a bytes field, or as unknown fields.
    List<Descriptor> types =
        new ArrayList<>(
            List.of(
                CollectionSchema.getDescriptor(),
                PlaceholderGroup.getDescriptor(),
                SearchRequestPart.getDescriptor(),
                FunctionChain.getDescriptor()));
    List<ServiceDescriptor> services =
        new ArrayList<>(SearchRequestPart.getDescriptor().getFile().getServices());
    services.add(InsertRequest.getDescriptor().getFile().findServiceByName("MilvusService"));
    // These replace the methods of Milvus 2.6 that have their names.
    ServiceDescriptor policies = RowPoliciesProto.getDescriptor().getServices().getFirst();
    policies.getMethods().forEach(method -> types.add(method.getInputType()));
    services.stream()
        .flatMap(service -> service.getMethods().stream())
        .filter(method -> policies.findMethodByName(method.getName()) == null)
        .filter(method -> !FAILING_RPCS.contains(method.getName()))
        .map(MethodDescriptor::getInputType)
        .forEach(types::add);
    return types;
  }

  /// Adds the unread fields of `type`, and of the messages in its other fields.
  private static void collectUnread(
      Descriptor type, Set<String> getters, Set<Descriptor> visited, Set<String> unread) {
    if (!visited.add(type)) {
      return;
    }
    for (FieldDescriptor field : type.getFields()) {
      boolean isMessage = field.getJavaType() == FieldDescriptor.JavaType.MESSAGE;
      if (isMessage && field.getMessageType().getName().equals("MsgBase")) {
        continue; // The header of Milvus's internal messages, which its proxy fills in.
      }
      String getter = normalize(type.getName() + ".get" + field.getName());
      boolean isRead =
          type.getOptions().getMapEntry()
              || Stream.of("", "list", "map", "value", "bytes")
                  .anyMatch(suffix -> getters.contains(getter + suffix));
      if (!isRead) {
        unread.add(type.getName() + "." + field.getName());
      } else if (isMessage) {
        collectUnread(field.getMessageType(), getters, visited, unread);
      }
    }
  }

  /// Returns the methods of protobuf messages that the services and their converters refer to.
  private static Set<String> calledGetters() throws IOException, URISyntaxException {
    Path classes =
        Path.of(RequestReader.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    Set<String> getters = new HashSet<>();
    for (String directory : List.of("service", "convert")) {
      try (Stream<Path> files =
          Files.list(classes.resolve("io/elanus/frontend/grpc").resolve(directory))) {
        for (Path file : files.toList()) {
          for (PoolEntry entry : ClassFile.of().parse(file).constantPool()) {
            if (entry instanceof MemberRefEntry member
                && member.owner().asInternalName().startsWith("io/elanus/wire/proto/")) {
              String type = member.owner().asInternalName().replaceAll(".*/", "");
              getters.add(normalize(type + "." + member.name().stringValue()));
            }
          }
        }
      }
    }
    return getters;
  }

  private static String normalize(String name) {
    return name.replace("_", "").toLowerCase(Locale.ROOT);
  }
}
