package io.elanus.role.proxy.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.wire.access.Operation;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the mapping of DDL requests to operations and targets.
class DdlDescriptorTest {
  @Test
  void distinguishesCollectionAndPartitionRequests() {
    assertThat(DdlDescriptor.of(new DdlRequest.Release("d", "c", List.of())))
        .isEqualTo(new DdlDescriptor(Operation.RELEASE_COLLECTION, "d", "c"));
    assertThat(DdlDescriptor.of(new DdlRequest.Release("d", "c", List.of("p"))))
        .isEqualTo(new DdlDescriptor(Operation.RELEASE_PARTITIONS, "d", "c"));
  }

  @Test
  void databaseRequestsHaveNoEnclosingDatabase() {
    assertThat(DdlDescriptor.of(new DdlRequest.DropDatabase("d")))
        .isEqualTo(new DdlDescriptor(Operation.DROP_DATABASE, "", /* collection= */ null));
  }
}
