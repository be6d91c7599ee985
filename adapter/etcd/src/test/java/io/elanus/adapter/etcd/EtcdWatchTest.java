package io.elanus.adapter.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import io.elanus.engine.storage.meta.WatchQueue;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.api.ResponseHeader;
import io.etcd.jetcd.watch.WatchResponse;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests watch resumption with a stubbed jetcd client.
final class EtcdWatchTest {
  /// jetcd abandons such a watch and then calls `onCompleted`, which must be ignored.
  @Test
  void resumesAfterLastRevisionWhenChannelCloses() {
    List<Throwable> losses = new ArrayList<>();
    List<Long> revisions = new ArrayList<>();
    List<Watch.Listener> attempts = new ArrayList<>();
    WatchListener listener =
        new WatchListener() {
          @Override
          public void onEvents(List<WatchEvent> events) {}

          @Override
          public void onLost(Throwable reason) {
            losses.add(reason);
          }
        };
    EtcdWatch watch =
        new EtcdWatch(
            new EtcdKeys("e/"),
            new WatchQueue(Runnable::run, listener),
            (revision, attempt) -> {
              revisions.add(revision);
              attempts.add(attempt);
              return new ClosedWatcher();
            });
    watch.resume();
    attempts.getFirst().onNext(created(7));

    attempts.getFirst().onError(Status.UNKNOWN.withDescription("channel closed").asException());
    attempts.getFirst().onCompleted();
    assertThat(losses).isEmpty();
    assertThat(revisions).containsExactly(0L, 8L);

    attempts.getLast().onCompleted();
    assertThat(losses).hasSize(1);
  }

  private static final class ClosedWatcher implements Watch.Watcher {
    @Override
    public void close() {}

    @Override
    public boolean isClosed() {
      return true;
    }

    @Override
    public void requestProgress() {}
  }

  private static WatchResponse created(long revision) {
    return new WatchResponse(
        io.etcd.jetcd.api.WatchResponse.newBuilder()
            .setCreated(true)
            .setHeader(ResponseHeader.newBuilder().setRevision(revision))
            .build(),
        ByteSequence.EMPTY);
  }
}
