package io.elanus.server.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.server.cluster.Session.Member;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ProbeService;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class LinkMonitorTest {
  /// Like a gRPC channel, a connection that has been closed fails all later calls.
  private static final class ClosingConnector implements Connector {
    private int closed;

    @Override
    public <S> S connect(Member member, Class<S> service) {
      int connection = closed;
      ProbeService peer = (_, _) -> CompletableFuture.completedFuture(Done.INSTANCE);
      return SessionGuard.guard(service, service.cast(peer), () -> connection == closed);
    }

    @Override
    public void disconnect(Member member) {
      closed++;
    }
  }

  @Test
  void clientReachesAMemberThatResumesAfterAnotherWatchSawItLeave() {
    Member member = new Member(new NodeId(1), List.of(Role.QUERY_NODE), "host:1");
    try (LinkMonitor links = new LinkMonitor(new ClosingConnector(), new TestThreads())) {
      ProbeService client = links.connect(member, ProbeService.class);

      links.disconnect(member);

      assertThat(client.ping(CallContext.background("test"), new ProbeService.Ping()))
          .isCompleted();
    }
  }
}
