package io.elanus.wire.access;

import io.elanus.wire.proto.common.CommonProto;
import io.elanus.wire.proto.milvus.MilvusProto;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// A client operation and the privileges that allow it. gRPC methods and REST routes only name
/// their operation; this table is the one place that says what it requires.
///
/// Most entries come from the `privilege_ext_obj` option of the request message. An operation
/// without an entry is denied to everybody but administrators.
///
/// Immutable.
///
/// @param privileges any one of them suffices on an object; denials name the first
public record Operation(String name, Policy policy, List<String> privileges) {
  /// The callers allowed to start an operation. Every object that it touches is checked regardless.
  public enum Policy {
    /// Users who hold one of the privileges on at least one object.
    PRIVILEGED,
    /// Every authenticated user.
    AUTHENTICATED,
    /// Every authenticated user; any grant on a collection counts as the privilege on it.
    ANY_GRANT
  }

  /// For administrators only.
  public static final Operation UNKNOWN = new Operation("Unknown", Policy.PRIVILEGED, List.of());

  /// Operations for which the contract names no privilege, or whose rule differs from it.
  private static final String RULES =
      """
      AddCollectionStructField PRIVILEGED AddCollectionField
      AllocTimestamp AUTHENTICATED
      AlterCollectionSchema PRIVILEGED AlterCollectionSchema
      CalcDistance AUTHENTICATED
      CheckHealth AUTHENTICATED
      Connect AUTHENTICATED
      CreateSnapshot PRIVILEGED CreateSnapshot
      DescribeDatabase AUTHENTICATED DescribeDatabase
      DescribeSegmentIndexData AUTHENTICATED
      DescribeSnapshot PRIVILEGED DescribeSnapshot
      DropSnapshot PRIVILEGED DropSnapshot
      Dummy AUTHENTICATED Query
      ExportSnapshot PRIVILEGED ExportSnapshot
      GetCompactionState ANY_GRANT Compaction
      GetCompactionStateWithPlans ANY_GRANT Compaction
      GetComponentStates AUTHENTICATED
      GetFlushAllState PRIVILEGED FlushAll
      GetImportState PRIVILEGED GetImportProgress Import
      GetMetrics PRIVILEGED DescribeResourceGroup
      GetPartitionStatistics PRIVILEGED GetStatistics
      GetPersistentSegmentInfo ANY_GRANT GetStatistics
      GetQuerySegmentInfo ANY_GRANT GetStatistics
      GetQuotaMetrics ANY_GRANT GetStatistics
      GetReplicas ANY_GRANT GetLoadState
      GetRestoreSnapshotState ANY_GRANT RestoreSnapshot CreateCollection
      GetVersion AUTHENTICATED
      HasCollection ANY_GRANT DescribeCollection CreateCollection DropCollection
      ListDatabases AUTHENTICATED
      ListImportTasks AUTHENTICATED ListImport Import
      ListImports PRIVILEGED ListImport Import
      ListIndexedSegment AUTHENTICATED
      ListRestoreSnapshotJobs PRIVILEGED RestoreSnapshot
      ListSnapshots PRIVILEGED ListSnapshots
      PinSnapshotData PRIVILEGED PinSnapshotData
      RegisterLink AUTHENTICATED
      ReplicateMessage AUTHENTICATED
      RestoreExternalSnapshot PRIVILEGED RestoreExternalSnapshot
      RestoreSnapshot PRIVILEGED RestoreSnapshot
      RunAnalyzer ANY_GRANT Search
      SelectGrant AUTHENTICATED SelectOwnership
      SelectUser AUTHENTICATED SelectUser
      ShowCollections ANY_GRANT
      UnpinSnapshotData PRIVILEGED UnpinSnapshotData
      UpdateCredential AUTHENTICATED UpdateUser
      """;

  public Operation {
    privileges = List.copyOf(privileges);
  }

  /// Returns the operation with the bare name of a gRPC method, or [#UNKNOWN].
  public static Operation of(String name) {
    return Table.BY_NAME.getOrDefault(name, UNKNOWN);
  }

  /// Returns the privilege that a denial names, without the `Privilege` prefix.
  public String privilege() {
    return privileges.isEmpty() ? Privileges.ALL : privileges.getFirst();
  }

  /// Built on first use: a process that authorizes nothing need not load the descriptors.
  private static final class Table {
    static final Map<String, Operation> BY_NAME = read();

    private static Map<String, Operation> read() {
      Map<String, Operation> table = new HashMap<>();
      for (var method :
          MilvusProto.getDescriptor().findServiceByName("MilvusService").getMethods()) {
        var options = method.getInputType().getOptions();
        if (options.hasExtension(CommonProto.privilegeExtObj)) {
          String privilege =
              Privileges.name(
                  options.getExtension(CommonProto.privilegeExtObj).getObjectPrivilege());
          table.put(
              method.getName(),
              new Operation(method.getName(), Policy.PRIVILEGED, List.of(privilege)));
        }
      }
      for (String rule : RULES.lines().toList()) {
        List<String> words = List.of(rule.split(" "));
        String name = words.getFirst();
        table.put(
            name,
            new Operation(name, Policy.valueOf(words.get(1)), words.subList(2, words.size())));
      }
      return table;
    }
  }
}
