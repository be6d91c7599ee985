package io.elanus.server.node;

import io.elanus.base.config.Settings;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.trace.Tracer;
import io.elanus.role.coord.Coordinator;
import io.elanus.server.config.NodeSettings;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// What a coordinator does when it takes over, done once in memory while it stands by. The JVM has
/// loaded and compiled the code then, which is a large part of a cold takeover: every DDL of the
/// cluster waits for that one.
///
/// Thread-safe: stateless.
public final class StandbyWarmup {
  /// Names of its threads begin so. What they log is about nothing that exists.
  public static final String THREAD_PREFIX = "rehearsal";

  private static final Logger log = LoggerFactory.getLogger(StandbyWarmup.class);
  private static final int TAKEOVERS = 3;
  private static final int COLLECTIONS = 30;

  private StandbyWarmup() {}

  /// Blocks for about a second; answers whether it came to its end. A failure harms nobody.
  static boolean run() {
    NodeSettings settings = NodeSettings.bind(Settings.of(Map.of("rootCoord.dmlChannelNum", "1")));
    try (SystemThreads threads =
            new SystemThreads(
                THREAD_PREFIX, (where, fault) -> log.atDebug().setCause(fault).log(where));
        Engines engines = Engines.inMemory(threads)) {
      for (int i = 0; i < TAKEOVERS; i++) {
        StandaloneRoles.Host host =
            new StandaloneRoles.Host(
                threads,
                new Rng(i),
                (_, _) -> {},
                new SimpleMeterRegistry(),
                Tracer.NONE,
                MemoryBudget.unlimited());
        try (StandaloneRoles roles = new StandaloneRoles(host, engines, settings)) {
          takeOver(roles.coordinator(), i);
        }
      }
      return true;
    } catch (RuntimeException e) {
      log.atWarn().setCause(e).log("rehearsal failed; a takeover may take a little longer");
      return false;
    }
  }

  private static void takeOver(Coordinator coordinator, int number) {
    coordinator.start().thenCompose(_ -> coordinator.whenChannelsReady()).join();
    CallContext context = CallContext.background(THREAD_PREFIX);
    for (int i = 0; i < COLLECTIONS; i++) {
      coordinator.catalog().ddl(context, createCollection("c" + number + "_" + i)).join();
    }
  }

  private static DdlRequest createCollection(String name) {
    FieldSchema.Flags key = new FieldSchema.Flags(true, false, false, false, false, false, false);
    FieldSchema id = FieldSchema.of(0, "id", DataType.INT64).withFlags(key);
    FieldSchema vector =
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));
    return new DdlRequest.CreateCollection(
        DatabaseMeta.DEFAULT_NAME,
        new CollectionSchema(name, "", false, 0, List.of(id, vector)),
        1,
        0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }
}
