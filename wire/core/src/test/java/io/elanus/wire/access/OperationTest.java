package io.elanus.wire.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.proto.common.CommonProto;
import io.elanus.wire.proto.milvus.MilvusProto;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.newer.SchemasGrpc;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.elanus.wire.proto.policies.RowPoliciesGrpc;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Checks the operation table and the privilege groups against Milvus's protos.
class OperationTest {
  @Test
  void mapsMethodsToPrivileges() {
    assertThat(Operation.of("HybridSearch").privileges()).containsExactly("Search");
    assertThat(Operation.of("AlterAlias").privileges()).containsExactly("CreateAlias");
    assertThat(Operation.of("AddCollectionStructField").privileges())
        .containsExactly("AddCollectionField");
    assertThat(Operation.of("NoSuchMethod")).isEqualTo(Operation.UNKNOWN);
  }

  @Test
  void everyImplementedMethodHasPrivilegesThatCanBeGranted() {
    List<String> unknown = new ArrayList<>();
    for (var service :
        List.of(
            MilvusServiceGrpc.getServiceDescriptor(),
            SnapshotsGrpc.getServiceDescriptor(),
            RowPoliciesGrpc.getServiceDescriptor(),
            SchemasGrpc.getServiceDescriptor())) {
      for (var method : service.getMethods()) {
        String name = String.valueOf(method.getBareMethodName());
        assertThat(Operation.of(name).privileges()).as(name).allMatch(Privileges::isKnown);
        if (Operation.of(name).equals(Operation.UNKNOWN)) {
          unknown.add(name);
        }
      }
    }
    // Only these methods may lack an entry, which restricts them to administrators.
    assertThat(unknown).isSubsetOf("GetReplicateInfo", "CreateReplicateStream", "DumpMessages");
  }

  @Test
  void builtInGroupsHoldPrivilegesOfOneLevel() {
    for (PrivilegeGroupMeta group : Privileges.BUILT_IN) {
      assertThat(group.privileges())
          .as(group.name())
          .allMatch(Privileges::isKnown)
          .extracting(Privileges::levelOf)
          .containsOnly(Privileges.levelOf(group.privileges().getFirst()));
    }
  }

  @Test
  void agreesWithPrivilegesDeclaredInProtos() {
    List<String> different = new ArrayList<>();
    for (var method : MilvusProto.getDescriptor().findServiceByName("MilvusService").getMethods()) {
      var options = method.getInputType().getOptions();
      if (options.hasExtension(CommonProto.privilegeExtObj)) {
        String declared =
            Privileges.name(options.getExtension(CommonProto.privilegeExtObj).getObjectPrivilege());
        if (!Operation.of(method.getName()).privileges().contains(declared)) {
          different.add(method.getName());
        }
      }
    }
    // Milvus 3 has given these privileges of their own.
    assertThat(different)
        .containsExactlyInAnyOrder("CreateRowPolicy", "DropRowPolicy", "ListRowPolicies");
  }

  /// Also covers the operations that have only a REST route.
  @Test
  void everyRequiredPrivilegeIsKnownAndInABuiltInGroup() {
    for (Operation operation : Operation.values()) {
      assertThat(operation.privileges())
          .as(operation.name())
          .allMatch(Privileges::isKnown)
          .allMatch(privilege -> Privileges.levelOf(privilege) != null);
    }
  }
}
