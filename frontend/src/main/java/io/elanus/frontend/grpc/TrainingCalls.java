package io.elanus.frontend.grpc;

import io.elanus.wire.proto.common.ConsistencyLevel;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.ConnectRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeIndexRequest;
import io.elanus.wire.proto.milvus.DropCollectionRequest;
import io.elanus.wire.proto.milvus.FlushRequest;
import io.elanus.wire.proto.milvus.GetLoadingProgressRequest;
import io.elanus.wire.proto.milvus.GetLoadingProgressResponse;
import io.elanus.wire.proto.milvus.GetQuerySegmentInfoRequest;
import io.elanus.wire.proto.milvus.HasCollectionRequest;
import io.elanus.wire.proto.milvus.LoadCollectionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.proto.milvus.QuerySegmentInfo;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import io.grpc.Channel;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/// Uses a collection as an application with a Milvus SDK does, so that a training run records the
/// classes and method profiles of the serving path in the JVM's AOT cache. The methods block, and
/// throw `IllegalStateException` if the server rejects a request.
///
/// Not thread-safe.
public final class TrainingCalls {
  private static final String NAME = TrainingRequests.COLLECTION;

  /// The rows of the first insert: enough for a bulk request and for an index to be built.
  private static final int BULK_ROWS = 2000;

  private static final int ROWS_PER_INSERT = TrainingRequests.ROWS_PER_DOCUMENT;
  private static final int TIMEOUT_SECONDS = 120;
  private static final int POLL_INTERVAL_MS = 20;

  private final MilvusServiceBlockingStub milvus;
  private final TrainingRequests requests = new TrainingRequests();

  /// Connects over `channel`.
  public TrainingCalls(Channel channel) {
    milvus = MilvusServiceGrpc.newBlockingStub(channel);
    check(milvus.connect(ConnectRequest.getDefaultInstance()).getStatus());
  }

  /// Creates the collection, then writes and reads it `rounds` times while its rows are in a
  /// growing segment, and as often once some of them are sealed.
  public void fillAndSearch(int rounds) {
    create();
    for (int round = 0; round < rounds; round++) {
      check(milvus.insert(requests.insert(ROWS_PER_INSERT)).getStatus());
      read(round);
    }
    check(milvus.upsert(requests.upsert(ROWS_PER_INSERT)).getStatus());
    check(milvus.delete(requests.delete("id in [3]")).getStatus());
    // Two segments, because they are searched jointly.
    for (int segment = 0; segment < 2; segment++) {
      check(milvus.insert(requests.insert(BULK_ROWS)).getStatus());
      check(milvus.flush(FlushRequest.newBuilder().addCollectionNames(NAME).build()).getStatus());
    }
    await("the handoff", () -> sealedRows() >= 2 * BULK_ROWS);
    check(milvus.insert(requests.insert(BULK_ROWS)).getStatus());
    for (int round = 0; round < rounds; round++) {
      check(milvus.delete(requests.delete("document == \"d" + 37 * round + "\"")).getStatus());
      check(milvus.insert(requests.insert(ROWS_PER_INSERT)).getStatus());
      read(round);
    }
  }

  /// Reads the collection of [#fillAndSearch] once it is loaded, and drops it.
  public void searchAndDrop() {
    await("the load", this::isLoaded);
    read(/* round= */ 0);
    check(
        milvus.dropCollection(DropCollectionRequest.newBuilder().setCollectionName(NAME).build()));
  }

  private void create() {
    check(milvus.showCollections(ShowCollectionsRequest.getDefaultInstance()).getStatus());
    check(
        milvus
            .hasCollection(HasCollectionRequest.newBuilder().setCollectionName(NAME).build())
            .getStatus());
    check(milvus.createCollection(requests.createCollection()));
    check(milvus.createIndex(requests.createIndex()));
    check(
        milvus
            .describeIndex(DescribeIndexRequest.newBuilder().setCollectionName(NAME).build())
            .getStatus());
    check(
        milvus.loadCollection(LoadCollectionRequest.newBuilder().setCollectionName(NAME).build()));
    await("the load", this::isLoaded);
    check(
        milvus
            .describeCollection(
                DescribeCollectionRequest.newBuilder().setCollectionName(NAME).build())
            .getStatus());
  }

  /// Searches all rows and those of one tenant, and gets a row. Some rounds add other filters.
  private void read(int round) {
    ConsistencyLevel level = round % 2 == 0 ? ConsistencyLevel.Strong : ConsistencyLevel.Bounded;
    check(milvus.search(requests.search(level, round % 4 == 0 ? "id > 5" : "")).getStatus());
    String tenant = "tenant == \"t" + round % TrainingRequests.TENANTS + "\"";
    check(milvus.search(requests.search(ConsistencyLevel.Bounded, tenant)).getStatus());
    check(milvus.query(requests.query("id in [" + 13 * round + "]", "text")).getStatus());
    if (round % 8 == 0) {
      check(milvus.query(requests.query(tenant + " and page < 3", "*")).getStatus());
    }
  }

  private boolean isLoaded() {
    GetLoadingProgressResponse response =
        milvus.getLoadingProgress(
            GetLoadingProgressRequest.newBuilder().setCollectionName(NAME).build());
    return response.getProgress() == 100;
  }

  private long sealedRows() {
    GetQuerySegmentInfoRequest request =
        GetQuerySegmentInfoRequest.newBuilder().setCollectionName(NAME).build();
    return milvus.getQuerySegmentInfo(request).getInfosList().stream()
        .mapToLong(QuerySegmentInfo::getNumRows)
        .sum();
  }

  private static void await(String what, BooleanSupplier condition) {
    for (int waitedMs = 0; !condition.getAsBoolean(); waitedMs += POLL_INTERVAL_MS) {
      if (waitedMs > TimeUnit.SECONDS.toMillis(TIMEOUT_SECONDS)) {
        throw new IllegalStateException("the training run timed out waiting for " + what);
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(POLL_INTERVAL_MS));
    }
  }

  private static void check(Status status) {
    if (status.getCode() != 0) {
      throw new IllegalStateException("a training request failed: " + status.getReason());
    }
  }
}
