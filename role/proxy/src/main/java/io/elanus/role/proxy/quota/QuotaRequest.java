package io.elanus.role.proxy.quota;

import io.elanus.role.proxy.api.DdlDescriptor;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Objects;

/// The cost of one request and the scopes that it is charged to. The factory methods require an
/// operation that has a rate class.
///
/// @param collection empty if no collection is charged
/// @param partitions the explicitly named partitions, which are charged too
/// @param cost bytes for a write, query vectors for a search, the length of the file paths for an
///   import, and 1 otherwise
public record QuotaRequest(
    RateClass rateClass, String database, String collection, List<String> partitions, double cost) {
  public QuotaRequest {
    partitions = List.copyOf(partitions);
  }

  /// Returns a request of cost 1.
  public static QuotaRequest of(Operation operation, String database, String collection) {
    return new QuotaRequest(rateClassOf(operation), database, collection, List.of(), /* cost= */ 1);
  }

  /// Returns the request for a DDL. An import costs the total length of its file paths.
  public static QuotaRequest ofDdl(DdlDescriptor descriptor, DdlRequest request) {
    if (request instanceof DdlRequest.Import job) {
      return new QuotaRequest(
          rateClassOf(descriptor.operation()),
          job.database(),
          job.collection(),
          listOf(job.partition()),
          job.files().stream().flatMap(List::stream).mapToInt(String::length).sum());
    }
    return of(descriptor.operation(), descriptor.database(), "");
  }

  /// Returns the request for a write of `bytes` bytes.
  public static QuotaRequest ofWrite(Operation operation, WriteRequest request, long bytes) {
    return new QuotaRequest(
        rateClassOf(operation),
        request.database(),
        request.collection(),
        listOf(request.partition()),
        bytes);
  }

  /// Returns the request for a read. `cost` is the number of query vectors, or 1 for a query.
  public static QuotaRequest ofRead(Operation operation, ReadTarget target, int cost) {
    return new QuotaRequest(
        rateClassOf(operation), target.database(), target.collection(), target.partitions(), cost);
  }

  private static RateClass rateClassOf(Operation operation) {
    return Objects.requireNonNull(operation.rateClass(), "the operation has no rate class");
  }

  private static List<String> listOf(String partition) {
    return partition.isEmpty() ? List.of() : List.of(partition);
  }
}
