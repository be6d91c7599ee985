package io.elanus.engine.log.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.PersistentWalBackendContract;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/// Runs the WAL contract and takeovers between processes on real threads, over the object store of
/// a subclass.
public abstract class ObjectWalContract extends PersistentWalBackendContract {
  private static final ObjectWalConfig UNLIMITED = new ObjectWalConfig(1_000_000);

  private final Queue<Throwable> faults = new ConcurrentLinkedQueue<>();

  @AutoClose
  private final SystemThreads system = new SystemThreads("test", (_, fault) -> faults.add(fault));

  private final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());

  /// Returns the store of the current test, which is empty at first.
  protected abstract ObjectStore objects();

  @Override
  protected WalBackend open() {
    return process((_, put) -> put.run());
  }

  private WalBackend process(BiConsumer<String, Runnable> onPut) {
    return new ObjectWal(InterceptedStore.of(objects(), onPut), meta, system, UNLIMITED);
  }

  @Override
  protected <T> T await(CompletableFuture<T> future) {
    try {
      return future.copy().orTimeout(60, TimeUnit.SECONDS).join();
    } catch (CompletionException e) {
      throw Futures.errorOf(e);
    }
  }

  private WalLog log(WalBackend process, long term) {
    return await(process.open(channel(0), term, WalOpenOptions.DEFAULT));
  }

  /// In logs that fence with conditional writes, the truncation deletes the object that would have
  /// rejected the paused upload.
  @Test
  void writerPausedAcrossTakeoverAndTruncationIsNotAcknowledged() {
    CompletableFuture<Void> paused = new CompletableFuture<>();
    CompletableFuture<Void> resumed = new CompletableFuture<>();
    try (WalBackend slow =
        process((key, put) -> {
          if (key.contains("/records/000000000000001-")) {
            paused.complete(null);
            resumed.join();
          }
          put.run();
        })) {
      WalLog old = log(slow, 1);
      await(append(old, "a"));
      var late = append(old, "late");
      await(paused);

      WalLog successor = log(2);
      await(append(successor, "b"));
      await(append(successor, "c"));
      await(successor.truncate(successor.lastId()));
      resumed.complete(null);

      assertFails(late, ErrorCode.CHANNEL_NOT_AVAILABLE);
      await(append(successor, "d"));
      assertThat(readAll(log(3), MessageId.NONE)).containsExactly("c", "d");
    }
  }

  /// Each writer is replaced while it is appending. Its uploads are lost, lose their response, or
  /// arrive again after later takeovers and truncations.
  @Test
  void takeoversKeepAcknowledgedRecordsUnderFaultyUploads() {
    Seeds.forEach("object-wal-takeovers", 1, this::runTakeovers);
    assertThat(faults).isEmpty();
  }

  private void runTakeovers(Rng rng) {
    Queue<Runnable> late = new ConcurrentLinkedQueue<>();
    List<String> expected = new ArrayList<>();
    List<WalBackend> processes = new ArrayList<>();
    List<String> sent = new ArrayList<>();
    List<CompletableFuture<List<MessageId>>> acks = new ArrayList<>();
    for (int term = 1; term <= Scale.rounds(8, 25); term++) {
      processes.add(process(faulty(rng.split("uploads-" + term), late)));
      WalLog log = log(processes.getLast(), term);
      await(Futures.allOf(acks).handle((_, _) -> true));

      // The former writer has added a prefix of its records, which has all the acknowledged ones.
      List<String> found = readAll(log, MessageId.NONE);
      int survivors = found.size() - expected.size();
      assertThat(survivors).isBetween(0, sent.size());
      expected.addAll(sent.subList(0, survivors));
      assertThat(found).isEqualTo(expected);
      assertThat(acks.subList(survivors, acks.size()))
          .allMatch(CompletableFuture::isCompletedExceptionally);

      if (rng.nextInt(3) == 0) {
        expected = new ArrayList<>(List.of("kept-" + term));
        await(log.truncate(await(append(log, expected.getFirst())).getFirst()));
      }
      for (int i = late.size() / 2; i > 0; i--) {
        late.remove().run();
      }
      sent.clear();
      acks.clear();
      for (int i = 0; i < 12; i++) {
        sent.add(term + "/" + i);
        acks.add(append(log, sent.getLast()));
      }
      await(acks.get(rng.nextInt(6)));
    }
    processes.forEach(WalBackend::close);
  }

  private static BiConsumer<String, Runnable> faulty(Rng rng, Queue<Runnable> late) {
    return (key, put) -> {
      int fault;
      synchronized (rng) {
        fault = key.contains("/records/") ? rng.nextInt(24) : -1;
      }
      if (fault == 0 || fault == 1 || fault > 15) {
        late.add(put);
      }
      if (fault != 1 && fault != 2) {
        put.run();
      }
      if (fault >= 0 && fault <= 2) {
        throw InterceptedStore.timeout();
      }
    };
  }
}
