package io.elanus.server.node;

import io.elanus.base.config.Settings;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.role.coord.Coordinator;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Warms up a standby coordinator's JVM by running recovery and DDL against in-memory stores. Class
/// loading and JIT compilation are otherwise a large part of the failover time.
public final class StandbyWarmup {
  /// The prefix of the warm-up's thread names, by which its log messages are suppressed.
  public static final String THREAD_PREFIX = "standby-warmup";

  private static final Logger log = LoggerFactory.getLogger(StandbyWarmup.class);
  private static final int TAKEOVERS = 3;
  private static final int COLLECTIONS = 30;

  private StandbyWarmup() {}

  /// Runs the warm-up, which blocks for about a second, and returns whether it succeeded. A failure
  /// is only logged.
  static boolean run() {
    NodeSettings settings = NodeSettings.bind(Settings.of(Map.of("rootCoord.dmlChannelNum", "1")));
    try (SystemThreads threads =
            new SystemThreads(
                THREAD_PREFIX, (where, fault) -> log.atDebug().setCause(fault).log(where));
        OpenStorageBackends storage = OpenStorageBackends.inMemory(threads)) {
      for (int i = 0; i < TAKEOVERS; i++) {
        Host host = new Host(threads, new Rng(i), (_, _) -> {}, new SimpleMeterRegistry());
        try (StandaloneRoles roles = new StandaloneRoles(host, storage, settings)) {
          takeOver(roles.coordinator(), i);
        }
      }
      return true;
    } catch (RuntimeException e) {
      log.atWarn().setCause(e).log("standby warm-up failed; failover may be slower");
      return false;
    }
  }

  /// Recovers the collections of the earlier rounds, as a new leader would, and creates more.
  /// `number` is the round.
  private static void takeOver(Coordinator coordinator, int number) {
    coordinator.start().thenCompose(_ -> coordinator.whenChannelsReady()).join();
    CallContext context = CallContext.background(THREAD_PREFIX);
    for (int i = 0; i < COLLECTIONS; i++) {
      coordinator.catalog().ddl(context, createCollection("c" + number + "_" + i)).join();
    }
  }

  /// Returns a request for a minimal collection. The field ids are 0 because the coordinator
  /// assigns them.
  private static DdlRequest createCollection(String name) {
    FieldSchema.Flags key = FieldSchema.Flags.PRIMARY_KEY;
    FieldSchema id = FieldSchema.of(0, "id", DataType.INT64).withFlags(key);
    FieldSchema vector =
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of(TypeParamKeys.DIM, "2"));
    return new DdlRequest.CreateCollection(
        DatabaseMeta.DEFAULT_NAME,
        new CollectionSchema(
            name, "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(id, vector)),
        /* shards= */ 1,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }
}
