package io.elanus.role.proxy.quota;

import io.elanus.wire.service.DdlRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// What a request asks for: bytes of a write, query vectors of a search, else 1. An empty
/// `collection` stands for none, empty `partitions` for all.
///
/// Immutable.
public record QuotaRequest(
    RateClass type, String database, String collection, List<String> partitions, double cost) {
  public QuotaRequest {
    partitions = List.copyOf(partitions);
  }

  public static QuotaRequest one(RateClass type, String database, String collection) {
    return new QuotaRequest(type, database, collection, List.of(), 1);
  }

  /// Of a DDL; null for one without a quota, which most have not.
  public static @Nullable QuotaRequest of(DdlRequest request) {
    return switch (request) {
      case DdlRequest.CreateCollection r -> one(RateClass.DDL_COLLECTION, r.database(), "");
      case DdlRequest.DropCollection r -> one(RateClass.DDL_COLLECTION, r.database(), "");
      case DdlRequest.Load r -> ofLoad(r.database(), r.partitions());
      case DdlRequest.Release r -> ofLoad(r.database(), r.partitions());
      case DdlRequest.CreatePartition r -> one(RateClass.DDL_PARTITION, r.database(), "");
      case DdlRequest.DropPartition r -> one(RateClass.DDL_PARTITION, r.database(), "");
      case DdlRequest.CreateIndex r -> one(RateClass.DDL_INDEX, r.database(), "");
      case DdlRequest.DropIndex r -> one(RateClass.DDL_INDEX, r.database(), "");
      case DdlRequest.CreateDatabase _, DdlRequest.AlterDatabase _, DdlRequest.DropDatabase _ ->
          one(RateClass.DDL_DATABASE, "", "");
      case DdlRequest.Import r ->
          new QuotaRequest(
              RateClass.DML_IMPORT,
              r.database(),
              r.collection(),
              r.partition().isEmpty() ? List.of() : List.of(r.partition()),
              r.files().stream().flatMap(List::stream).mapToInt(String::length).sum());
      default -> null;
    };
  }

  private static QuotaRequest ofLoad(String database, List<String> partitions) {
    return one(
        partitions.isEmpty() ? RateClass.DDL_COLLECTION : RateClass.DDL_PARTITION, database, "");
  }
}
