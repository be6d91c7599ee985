package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.testkit.TestThreads;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class StandaloneRolesTest {
  @Test
  void deposedCoordinatorIsReportedAndClosed() {
    TestThreads threads = new TestThreads();
    MemoryMetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
    List<String> failed = new ArrayList<>();
    StandaloneRoles roles =
        new StandaloneRoles(
            new Host(
                threads,
                new Rng(1),
                (component, _) -> failed.add(component),
                new SimpleMeterRegistry()),
            new OpenStorageBackends(meta, new MemoryWal(), new MemoryObjectStore()),
            NodeSettings.bind(Settings.of(Map.of("rootCoord.dmlChannelNum", "1"))));
    threads.await(roles.start(), Duration.ofMinutes(1));

    threads.await(new FencedStore(meta).acquireTerm());
    threads.advance(Duration.ofSeconds(5));

    assertThat(failed).containsExactly("coord");
    assertThat(roles.coordinator().broadcaster().executor().isClosed()).isTrue();
  }
}
