package io.elanus.it.fuzz;

import static java.util.stream.Collectors.joining;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/// Inserts the rows of a [RowGenerator], and requires that those which the server has accepted are
/// flushed, indexed, compacted, loaded and counted. The collections have a database of their own.
///
/// Not thread-safe.
final class BackgroundFuzzer {
  static final String DATABASE = "rows";

  /// The latest collections stay loaded, so that a restart has to recover them.
  private static final int KEPT_COLLECTIONS = 4;

  /// Enough for a segment to be indexed, with [IndexedCollections#SETTINGS].
  private static final int SMALL_ROWS = 64;

  private static final int MAX_HALVINGS = 5;
  private static final Duration STEP_TIMEOUT = Duration.ofMinutes(3);
  private static final long POLL_NANOS = 100_000_000;

  private static final int RATE_LIMIT = 8;
  private static final int TIMEOUT = 10_001;

  private final FuzzFindings findings;
  private final Deque<Round> kept = new ArrayDeque<>();
  private RestFuzzer rest;
  private int accepted;
  private int rejected;

  BackgroundFuzzer(RestFuzzer rest, FuzzFindings findings) {
    this.rest = rest;
    this.findings = findings;
  }

  /// Takes a new collection through all steps. A step that fails becomes a finding.
  void run(int index, FuzzValues values, int maxBytes) throws IOException, InterruptedException {
    Round round = new Round("r" + index, new RowGenerator(values, maxBytes));
    System.out.println("BackgroundFuzzer: " + round);
    if (round.succeeds(() -> round.run(/* loadsFirst= */ values.oneIn(2)))) {
      kept.add(round);
    } else {
      round.post("/collections/drop", "");
    }
    if (kept.size() > KEPT_COLLECTIONS) {
      kept.remove().post("/collections/drop", "");
    }
  }

  /// Requires that a restarted server has the rows of the latest collections, and can flush them.
  void checkRecovery(RestFuzzer restarted) throws IOException, InterruptedException {
    rest = restarted;
    for (Round round : kept) {
      round.succeeds(() -> {
        round.checkRows();
        round.require("/collections/flush", "");
      });
    }
  }

  /// Returns the numbers of large inserts.
  String summary() {
    return "%d large inserts accepted and %d rejected".formatted(accepted, rejected);
  }

  private interface Steps {
    void run() throws IOException, InterruptedException;
  }

  private static final class StepFailed extends RuntimeException {
    StepFailed(String message) {
      super(message);
    }
  }

  private static int code(JsonObject response) {
    return response.get("code").getAsInt();
  }

  private final class Round {
    private final String name;
    private final RowGenerator generator;

    /// Selects the acknowledged rows. An insert that timed out may have been written too.
    private final StringBuilder acknowledged = new StringBuilder("id < 0");

    private int rows;
    private int nextId;

    Round(String name, RowGenerator generator) {
      this.name = name;
      this.generator = generator;
    }

    boolean succeeds(Steps steps) throws IOException, InterruptedException {
      try {
        steps.run();
        return true;
      } catch (StepFailed e) {
        findings.add("background work: " + e.getMessage(), toString());
        return false;
      }
    }

    void run(boolean loadsFirst) throws IOException, InterruptedException {
      require("/collections/create", generator.schema());
      require("/indexes/create", generator.indexes());
      if (loadsFirst) {
        require("/collections/load", "");
      }
      for (int segment = 0; segment < 2; segment++) {
        insert(Collections.nCopies(SMALL_ROWS, generator.smallValue()));
        insertLarge();
        require("/collections/flush", "");
      }
      awaitIndex();
      JsonObject job = require("/collections/compact", "").getAsJsonObject("data");
      String state =
          await(
              "/collections/get_compaction_state",
              "'jobID':" + job.get("compactionID"),
              text -> text.contains("Completed"));
      if (state.matches(".*\"(failed|timeout)Plan\\w*\":[1-9].*")) {
        throw new StepFailed("a compaction failed: " + state);
      }
      awaitIndex();
      require("/collections/release", "");
      require("/collections/load", "");
      insertLarge(); // Stays in the log, for the restart.
      checkRows();
    }

    /// Halves a rejected insert, because the largest accepted ones are the hardest.
    private void insertLarge() throws IOException, InterruptedException {
      for (int halvings = 0; halvings <= MAX_HALVINGS; halvings++) {
        if (insert(generator.largeValues(nextId, halvings))) {
          accepted++;
          return;
        }
        rejected++;
      }
    }

    private boolean insert(List<String> values) throws IOException, InterruptedException {
      int first = nextId;
      nextId += values.size();
      String data =
          IntStream.range(first, nextId)
              .mapToObj(
                  id -> "{'id':%d,'v':[%d,1],'x':%s}".formatted(id, id, values.get(id - first)))
              .collect(joining(",", "'data':[", "]"));
      JsonObject response = post("/entities/insert", data);
      if (code(response) != 0) {
        System.out.printf("BackgroundFuzzer: %s rejects an insert: %.200s%n", name, response);
        return false;
      }
      acknowledged.append(" or %d <= id < %d".formatted(first, nextId));
      rows += values.size();
      return true;
    }

    private void awaitIndex() throws IOException, InterruptedException {
      String state =
          await(
              "/indexes/describe",
              "'indexName':'" + generator.indexedField() + "'",
              text -> text.contains("\"Failed") || text.matches(".*\"pendingRows\":0\\b.*"));
      if (state.contains("\"Failed")) {
        throw new StepFailed("an index build failed: " + state);
      }
    }

    void checkRows() throws IOException, InterruptedException {
      await("/collections/get_load_state", "", text -> text.contains("LoadStateLoaded"));
      String query =
          "'filter':'(%s) and (%s)','outputFields':['count(*)'],'consistencyLevel':'Strong'"
              .formatted(acknowledged, generator.filter());
      String count = require("/entities/query", query).get("data").toString();
      if (!count.equals("[{\"count(*)\":" + rows + "}]")) {
        throw new StepFailed(count + " of " + rows + " acknowledged rows were found");
      }
    }

    JsonObject require(String route, String members) throws IOException, InterruptedException {
      return JsonParser.parseString(await(route, members, _ -> true)).getAsJsonObject();
    }

    /// Repeats a call until it succeeds with a response that `isDone`. The other requests of the
    /// test can cause retriable errors.
    private String await(String route, String members, Predicate<String> isDone)
        throws IOException, InterruptedException {
      Deadline deadline = Deadline.after(SystemClock.INSTANCE, STEP_TIMEOUT);
      while (true) {
        JsonObject response = post(route, members);
        int code = code(response);
        if (code == 0 && isDone.test(response.toString())) {
          return response.toString();
        }
        if ((code != 0 && code != RATE_LIMIT && code != TIMEOUT)
            || deadline.hasPassed(SystemClock.INSTANCE)) {
          throw new StepFailed(route + " returns " + response);
        }
        LockSupport.parkNanos(POLL_NANOS);
      }
    }

    JsonObject post(String route, String members) throws IOException, InterruptedException {
      String body =
          "{'dbName':'%s','collectionName':'%s'%s}"
              .formatted(DATABASE, name, members.isEmpty() ? "" : "," + members);
      return JsonParser.parseString(rest.post(route, body)).getAsJsonObject();
    }

    @Override
    public String toString() {
      return name + ", " + generator;
    }
  }
}
