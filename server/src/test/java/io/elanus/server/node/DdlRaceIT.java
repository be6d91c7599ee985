package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Tracer;
import io.elanus.role.proxy.task.ProxyNode;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Twenty clients create, drop, rename, alias and alter the same few names at once. Every answer
/// must be right at one moment between question and answer, in one order for all: a change takes
/// effect at the tick that it answers, and a refusal must have been due at some tick meanwhile.
/// What is left, and what a restart reads, is what that order leads to.
///
/// `-Delanus.race.seconds=60` races for longer.
class DdlRaceIT {
  private static final int CLIENTS = 20;
  private static final String DB = "default";
  private static final List<String> NAMES = List.of("ash", "beech", "cedar", "elm", "fir");
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  /// A request with the span of ticks in which it was decided. A success names its own tick.
  private record Answer(
      DdlRequest request, HybridTs asked, HybridTs answered, @Nullable ErrorCode refusal) {}

  /// One server life over a folder.
  private static final class Life implements AutoCloseable {
    private final SystemThreads threads =
        new SystemThreads("race", (where, fault) -> assertThat(fault).as(where).isNull());
    private final DataDirectory folder;
    private final Engines engines;
    private final Roles roles;

    Life(Path path) throws Exception {
      NodeSettings settings = NodeSettings.bind(Settings.EMPTY);
      folder = DataDirectory.open(path);
      engines = Engines.embedded(folder, threads, settings.edge().server());
      Roles.Host host =
          new Roles.Host(
              threads,
              new Rng(1),
              (where, fault) -> assertThat(fault).as(where).isNull(),
              new SimpleMeterRegistry(),
              Tracer.NONE,
              MemoryBudget.unlimited());
      roles = new Roles(host, engines, settings);
      roles.coordinator().start().get();
      roles.coordinator().whenChannelsReady().get();
    }

    ProxyNode proxy() {
      return roles.proxy();
    }

    CallContext context() {
      return new CallContext(Deadline.after(threads.clock(), PATIENCE), "race");
    }

    @Override
    public void close() throws IOException {
      roles.close();
      engines.close();
      folder.close();
      threads.close();
    }
  }

  @Test
  void everyAnswerIsRightAtOneMomentAndTheCatalogIsWhatTheyLeadTo(@TempDir Path directory)
      throws Exception {
    Duration race = Duration.ofSeconds(Integer.getInteger("elanus.race.seconds", 4));
    List<Answer> answers = new ArrayList<>();
    CatalogModel left;
    try (Life life = new Life(directory);
        ExecutorService clients = Executors.newFixedThreadPool(CLIENTS)) {
      long until = life.threads.clock().nanoTime() + race.toNanos();
      List<Future<List<Answer>>> running = new ArrayList<>();
      for (int i = 0; i < CLIENTS; i++) {
        Rng rng = new Rng(i);
        running.add(clients.submit(() -> race(life, rng, until)));
      }
      for (Future<List<Answer>> client : running) {
        answers.addAll(client.get());
      }
      left = check(answers);
      compare(left, life);
    }
    try (Life next = new Life(directory)) {
      compare(left, next);
    }
    System.out.printf(
        "%d requests of %d clients, %d refused%n",
        answers.size(),
        CLIENTS,
        answers.stream().filter(answer -> answer.refusal() != null).count());
  }

  private static List<Answer> race(Life life, Rng rng, long until) throws Exception {
    List<Answer> answers = new ArrayList<>();
    while (life.threads.clock().nanoTime() < until) {
      DdlRequest request = request(rng);
      HybridTs asked = now(life);
      HybridTs answered;
      ErrorCode rejection = null;
      try {
        answered = life.proxy().ddl(life.context(), request).get().effectiveTs();
      } catch (Exception e) {
        DbException error = WireStatus.classify(e);
        rejection = error.code();
        answered = now(life);
      }
      answers.add(new Answer(request, asked, answered, rejection));
    }
    return answers;
  }

  private static HybridTs now(Life life) throws Exception {
    return life.proxy().allocTimestamp(life.context()).get();
  }

  private static String name(Rng rng) {
    return NAMES.get(rng.nextInt(NAMES.size()));
  }

  private static DdlRequest request(Rng rng) {
    String name = name(rng);
    return switch (rng.nextInt(9)) {
      case 0, 1, 2 -> creation(name);
      case 3 -> new DdlRequest.DropCollection(DB, name);
      case 4 -> new DdlRequest.RenameCollection(DB, name, DB, name(rng));
      case 5 -> new DdlRequest.CreateAlias(DB, name, name(rng));
      case 6 -> new DdlRequest.AlterAlias(DB, name, name(rng));
      case 7 -> new DdlRequest.DropAlias(DB, name);
      default -> {
        String value = Integer.toString(rng.nextInt(4));
        yield new DdlRequest.AlterCollection(
            DB, name, Map.of(CatalogModel.PROPERTY, value), List.of());
      }
    };
  }

  private static DdlRequest creation(String name) {
    FieldSchema.Flags key = new FieldSchema.Flags(true, false, false, false, false, false, false);
    FieldSchema id = FieldSchema.of(0, "id", DataType.INT64).withFlags(key);
    FieldSchema vector =
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));
    return new DdlRequest.CreateCollection(
        DB,
        new CollectionSchema(name, "", false, 0, List.of(id, vector)),
        2,
        0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }

  /// Plays the successes in the order of their ticks, then looks for a moment at which each refusal
  /// was due. Answers the catalog at the end.
  private static CatalogModel check(List<Answer> answers) {
    NavigableMap<HybridTs, CatalogModel> history = new TreeMap<>();
    CatalogModel now = CatalogModel.EMPTY;
    history.put(HybridTs.ZERO, now);
    int identity = 0;
    List<Answer> successes =
        answers.stream()
            .filter(answer -> answer.refusal() == null)
            .sorted(Comparator.comparing(Answer::answered))
            .toList();
    for (Answer answer : successes) {
      CatalogModel.Outcome outcome = now.apply(answer.request(), ++identity);
      assertThat(outcome.refusal()).as("%s over %s", answer, now).isNull();
      now = outcome.after() == null ? now : outcome.after();
      history.put(answer.answered(), now);
    }
    for (Answer answer : answers) {
      if (answer.refusal() != null) {
        HybridTs from = history.floorKey(answer.asked());
        assertThat(history.subMap(from, true, answer.answered(), true).values())
            .as("%s was due at some moment", answer)
            .anyMatch(then -> then.apply(answer.request(), 0).refusal() == answer.refusal());
      }
    }
    return now;
  }

  private static void compare(CatalogModel model, Life life) throws Exception {
    Map<String, List<String>> expected = new TreeMap<>();
    model
        .names()
        .forEach((name, identity) -> {
          List<String> facts = new ArrayList<>();
          facts.add(model.properties().getOrDefault(identity, "unset"));
          model.aliases().entrySet().stream()
              .filter(alias -> alias.getValue().equals(identity))
              .map(Map.Entry::getKey)
              .sorted()
              .forEach(facts::add);
          expected.put(name, facts);
        });
    Map<String, List<String>> found = new TreeMap<>();
    for (CollectionView view : life.proxy().collections(life.context(), DB).get().collections()) {
      List<String> facts = new ArrayList<>();
      facts.add(view.meta().options().properties().getOrDefault(CatalogModel.PROPERTY, "unset"));
      facts.addAll(view.aliases());
      found.put(view.meta().name(), facts);
    }
    assertThat(found).isEqualTo(expected);
  }
}
