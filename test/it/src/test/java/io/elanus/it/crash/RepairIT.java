package io.elanus.it.crash;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.random.Rng;
import io.elanus.it.support.RestClient;
import io.elanus.server.config.StartupException;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.repair.Inspection;
import io.elanus.server.repair.Repair;
import io.elanus.server.storage.DataDirectory;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Damages copies of one data directory, and checks what verification finds and what a repair
/// keeps.
///
/// The collection `main` has three segments of [#ROWS] rows, flushed deletes of the keys below
/// [#DELETED], and as many unflushed rows as a segment. `other` has one unflushed row.
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("full")
class RepairIT {
  private static final int ROWS = 300;
  private static final int DELETED = 20;
  private static final String MAIN = "{\"collectionName\": \"main\"}";
  private static final BackgroundWork background = BackgroundWork.onFreePort();
  private static final Map<String, String> SETTINGS =
      background.settings(
          Map.of(
              "dataCoord.compaction.enableAutoCompaction", "false",
              "indexCoord.segment.minSegmentNumRowsToEnableIndex", "100",
              "rootCoord.dmlChannelNum", "3",
              "wal.segmentSize", "1"));

  private static final Pattern MAIN_LOSS =
      Pattern.compile(
          "default.main .* with (?:at least (\\d+) rows|an unknown number).* Kept: (\\d+)");

  private static final String SEGMENT = "objects/segments/.*/compound";
  private static final String INDEX = "objects/indexes/.*";
  private static final List<String> KINDS =
      List.of(
          SEGMENT,
          "objects/segments/.*/manifest",
          "objects/deltas/.*",
          INDEX,
          "wal/.*[.]wal",
          "wal/.*[.]mark",
          "meta/rocks/.*[.]log",
          "objects/store-identity");

  private enum Fault {
    FLIP,
    TRUNCATE,
    REMOVE
  }

  @TempDir static Path root;
  private final Path data = root.resolve("data");

  @BeforeAll
  static void writeTemplate() throws IOException {
    try (Elanus db = Elanus.start(root.resolve("template"), SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      for (String name : List.of("main", "other")) {
        rest.postOk(
            "collections/create",
            """
            {"collectionName": "%s", "schema": {"fields": [
              {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
              {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
              {"fieldName": "text", "dataType": "VarChar", "elementTypeParams":
                {"max_length": 4000, "enable_analyzer": true, "enable_match": true}}]},
             "indexParams": [{"fieldName": "v", "metricType": "L2", "indexType": "HNSW"},
               {"fieldName": "text", "indexType": "INVERTED"}]}
            """
                .formatted(name));
        rest.awaitLoaded(name);
      }
      for (int segment = 0; segment < 3; segment++) {
        insert(rest, "main", segment * ROWS, ROWS);
        rest.postOk("collections/flush", MAIN);
      }
      rest.postOk(
          "entities/delete",
          "{\"collectionName\": \"main\", \"filter\": \"id < " + DELETED + "\"}");
      rest.postOk("collections/flush", MAIN);
      awaitIntact(rest);
      insert(rest, "main", 3 * ROWS, ROWS);
      insert(rest, "other", 0, 1);
    }
  }

  @BeforeEach
  void copyTemplate() throws IOException {
    LocalDirectory.deleteTree(data);
    Path template = root.resolve("template");
    try (Stream<Path> files = Files.walk(template)) {
      for (Path file :
          files.filter(each -> !each.startsWith(template.resolve("meta/native"))).toList()) {
        Files.copy(file, data.resolve(template.relativize(file)));
      }
    }
  }

  @Test
  void repairLosesOnlyWhatItAnnounces() {
    AtomicInteger rounds = new AtomicInteger();
    Seeds.forEach(
        "repairLosesOnlyWhatItAnnounces",
        Scale.rounds(24, 54),
        rng -> {
          int round = rounds.getAndIncrement();
          try {
            copyTemplate();
            List<Path> files = files(KINDS.get(round % KINDS.size()));
            damageAndRepair(files.get(rng.nextInt(files.size())), Fault.values()[round % 3], rng);
          } catch (IOException | StartupException e) {
            throw new AssertionError(e);
          }
        });
  }

  private void damageAndRepair(Path file, Fault fault, Rng rng)
      throws IOException, StartupException {
    String name = data.relativize(file).toString();
    damage(file, fault, rng.nextInt((int) Files.size(file)));
    String problems;
    try {
      problems = String.join("\n", problems());
    } catch (IOException e) {
      assertThat(name).as("%s", e).startsWith("meta/");
      assertThat(e).hasMessageContaining("restore");
      return;
    }
    // Padding has no checksum, a mark has two slots, and a log without records needs no file.
    if (!problems.isEmpty()
        || name.matches("objects/(segments|deltas)/.*")
        || (name.matches(INDEX) && fault != Fault.FLIP)) {
      assertThat(problems).as("%s of %s", fault, name).contains(name.replace("objects/", ""));
    }

    String announced = repair();

    Set<Long> expected = range(announced.contains(DELETED + " deletes of") ? 0 : DELETED, 4 * ROWS);
    if (name.startsWith("objects/segments")) {
      assertThat(announced).contains("LOST: " + ROWS + " rows of collection default.main");
      Path parent = Objects.requireNonNull(root.resolve("template").resolve(name).getParent());
      try (Stream<Path> segments = Files.list(parent.getParent())) {
        int position = segments.sorted().toList().indexOf(parent);
        expected.removeAll(range(position * ROWS, (position + 1) * ROWS));
      }
    }
    int lostUnflushed = 0;
    if (announced.contains("unflushed writes to collection default.main")) {
      Matcher counts = MAIN_LOSS.matcher(announced);
      assertThat(counts.find()).as(announced).isTrue();
      int kept = Integer.parseInt(counts.group(2));
      assertThat(counts.group(1)).isEqualTo(kept == ROWS ? null : Integer.toString(ROWS - kept));
      assertThat(announced).contains("deleted rows may return");
      lostUnflushed = ROWS - kept;
    }
    if (!name.endsWith(".wal")) {
      assertThat(announced).doesNotContain("unflushed");
    }
    if (!problems.isEmpty() && fault != Fault.REMOVE && !name.endsWith("identity")) {
      assertThat(files(name.replaceFirst("/", "/.quarantine/.*/"))).hasSize(1);
    }
    if (lostUnflushed > 0) {
      // The rows before and after a gap are kept, so only its length is announced.
      int gap = firstMissingUnflushedKey();
      assertThat(gap + lostUnflushed).isLessThanOrEqualTo(4 * ROWS);
      expected.removeAll(range(gap, gap + lostUnflushed));
    }
    assertServes(
        expected, announced.matches("(?s).*default.other[^\n]*Kept: 0.*") ? Set.of() : Set.of(0L));
  }

  private int firstMissingUnflushedKey() throws IOException {
    try (Elanus db = Elanus.start(data, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      List<Long> keys = keys(rest, "main");
      return IntStream.iterate(3 * ROWS, key -> key + 1)
          .filter(key -> !keys.contains((long) key))
          .findFirst()
          .orElseThrow();
    }
  }

  @Test
  void declinedRepairChangesNothing() throws Exception {
    Files.move(data.resolve("wal"), data.resolve("away"));
    Files.move(data.resolve("objects/segments"), data.resolve("segments"));

    try (DataDirectory directory = DataDirectory.open(data)) {
      assertThat(Repair.run(Inspection.run(directory, (_, _) -> {}), _ -> false)).isEmpty();
    }

    Files.move(data.resolve("away"), data.resolve("wal"));
    Files.move(data.resolve("segments"), data.resolve("objects/segments"));
    assertServes(range(DELETED, 4 * ROWS), Set.of(0L));
  }

  @Test
  void lostWalIsResetToTheFlushPoints() throws Exception {
    LocalDirectory.deleteTree(data.resolve("wal"));

    assertThat(repair()).contains("default.main", "default.other");

    assertServes(range(DELETED, 3 * ROWS), Set.of());
  }

  @Test
  void repeatedRepairReportsTheLossesOfAnInterruptedOne() throws Exception {
    LocalDirectory.deleteTree(data.resolve("wal"));
    // Fails the repair after it has moved the checkpoints.
    Path obstacle = Files.createDirectories(data.resolve("wal/.quarantine/ready/obstacle"));
    assertThatThrownBy(this::repair).isInstanceOf(IOException.class);
    Files.delete(obstacle);

    assertThat(repair()).contains("at least " + ROWS + " rows").doesNotContain("without losing");
    assertThat(repair()).isEmpty();
  }

  @Test
  void lostIdentityIsWrittenAgain() throws Exception {
    for (String kind : List.of("objects/store-identity", "wal/identity.*")) {
      Files.delete(files(kind).getFirst());
      assertThat(repair()).isEqualTo("The store identity is written again.");
    }
    assertServes(range(DELETED, 4 * ROWS), Set.of(0L));
  }

  @Test
  void lostMetadataOrAnEmptyObjectStorePointsToARestore() throws Exception {
    for (String store : List.of("meta", "objects")) {
      copyTemplate();
      LocalDirectory.deleteTree(data.resolve(store));
      Files.createDirectory(data.resolve(store));
      assertThatThrownBy(this::repair).hasMessageContaining("restore the directory from a backup");
    }
  }

  @Test
  void scrubRebuildsIndexesAndReportsASegmentUntilItIsPutBack() throws Exception {
    try (Elanus db = Elanus.start(data, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      rest.awaitLoaded("main");
      rest.postOk("collections/release", MAIN);
      background.awaitIdle();
      for (Path index : files(INDEX)) {
        damage(index, Fault.FLIP, 20);
      }
      assertThat(verify(rest).get("damagedCount").getAsInt()).isEqualTo(9);
      awaitIntact(rest);

      Path segment = files(SEGMENT).getFirst();
      damage(segment, Fault.FLIP, 5000);
      assertThat(verify(rest).toString())
          .contains(data.resolve("objects").relativize(segment).toString(), ROWS + " rows");
      damage(segment, Fault.FLIP, 5000);
      assertThat(verify(rest).get("damagedCount").getAsInt()).isZero();
    }
  }

  @Test
  void knownDamageSurvivesARestartUntilItIsRepaired() throws Exception {
    try (Elanus db = Elanus.start(data, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      rest.postOk("collections/release", MAIN);
      background.awaitIdle();
      damage(files(SEGMENT).getFirst(), Fault.FLIP, 5000);
      assertThat(verify(rest).get("damagedCount").getAsInt()).isOne();
    }
    assertThat(knownDamageAfterAStart()).isOne();
    repair();
    assertThat(knownDamageAfterAStart()).isZero();
  }

  private int knownDamageAfterAStart() throws IOException {
    try (Elanus db = Elanus.start(data, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      return rest.postOk("storage/verify", "{}").getAsJsonObject().get("damagedCount").getAsInt();
    }
  }

  /// With fewer rows or dimensions, AUTOINDEX would be a scan or a graph.
  @Test
  void damagedDefaultIndexIsRebuiltAndNeverMisleadsASearch() throws Exception {
    Rng rng = new Rng(1);
    List<String> vectors =
        Stream.generate(
                () -> IntStream.range(0, 64).mapToObj(_ -> rng.nextInt(100)).toList().toString())
            .limit(3000)
            .toList();
    LocalDirectory.deleteTree(data);
    try (Elanus db = Elanus.start(data, background.settings(Map.of()));
        RestClient rest = new RestClient(db.uri())) {
      rest.postOk(
          "collections/create",
          "{\"collectionName\": \"main\", \"dimension\": 64, \"metricType\": \"L2\"}");
      String rows =
          IntStream.range(0, vectors.size())
              .mapToObj(id -> "{\"id\": %d, \"vector\": %s}".formatted(id, vectors.get(id)))
              .collect(Collectors.joining(","));
      rest.postOk("entities/insert", "{\"collectionName\": \"main\", \"data\": [" + rows + "]}");
      rest.postOk("collections/flush", MAIN);
      awaitIntact(rest, /* files= */ 2);
    }
    for (int round = 0; round < Scale.rounds(4, 6); round++) {
      Path index = files(INDEX).getLast();
      int size = (int) Files.size(index);
      assertThat(size / vectors.size()).as("the bytes per row of clustered codes").isBetween(8, 48);
      damage(index, Fault.values()[round % 3], rng.nextInt(size));
      boolean isDetected = !problems().isEmpty(); // Padding has no checksum.
      if (round % 2 == 1) {
        assertThat(repair().contains("Rebuilt at the next start")).isEqualTo(isDetected);
      }
      try (Elanus db = Elanus.start(data, background.settings(Map.of()));
          RestClient rest = new RestClient(db.uri())) {
        rest.awaitLoaded("main");
        assertFindsEach(rest, vectors);
        awaitIntact(rest, /* files= */ 2);
        assertFindsEach(rest, vectors);
      }
      assertThat(problems()).isEmpty();
      assertThat(files(INDEX).getLast().equals(index)).isEqualTo(!isDetected);
    }
  }

  private static void assertFindsEach(RestClient rest, List<String> vectors) {
    List<Integer> ids = IntStream.range(0, vectors.size() / 30).mapToObj(i -> 30 * i).toList();
    String search =
        "{\"collectionName\": \"main\", \"limit\": 1, \"data\": %s}"
            .formatted(ids.stream().map(vectors::get).toList());
    assertThat(rest.postOk("entities/search", search).getAsJsonArray())
        .map(hit -> hit.getAsJsonObject().get("id").getAsInt())
        .isEqualTo(ids);
  }

  /// Waits for three segments with three indexes each, and the delta log.
  private static void awaitIntact(RestClient rest) {
    awaitIntact(rest, /* files= */ 13);
  }

  private static void awaitIntact(RestClient rest, int files) {
    verify(rest); // Starts the rebuild of damaged indexes that no read has noticed.
    background.awaitIdle();
    JsonObject status = verify(rest);
    assertThat(status.get("files").getAsInt()).isGreaterThanOrEqualTo(files);
    assertThat(status.get("damagedCount").getAsInt()).isZero();
  }

  private static JsonObject verify(RestClient rest) {
    rest.postOk("storage/verify", "{\"start\": true}");
    rest.await("storage/verify", "{}", "running", "false");
    return rest.postOk("storage/verify", "{}").getAsJsonObject();
  }

  private List<String> problems() throws IOException, StartupException {
    try (DataDirectory directory = DataDirectory.open(data)) {
      return Inspection.run(directory, (_, _) -> {}).problems();
    }
  }

  /// Repairs the directory and returns the announced consequences.
  private String repair() throws IOException, StartupException {
    List<String> consequences = new ArrayList<>();
    try (DataDirectory directory = DataDirectory.open(data)) {
      Repair.run(Inspection.run(directory, (_, _) -> {}), consequences::addAll);
    }
    assertThat(problems()).isEmpty();
    return String.join("\n", consequences);
  }

  /// Also writes and flushes, which needs consistent checkpoints.
  private void assertServes(Set<Long> main, Set<Long> other) throws IOException, StartupException {
    try (Elanus db = Elanus.start(data, SETTINGS);
        RestClient rest = new RestClient(db.uri())) {
      Map.of("main", main, "other", other)
          .forEach((name, expected) -> {
            assertThat(keys(rest, name)).isEqualTo(List.copyOf(expected));
            insert(rest, name, 9999, 1);
            rest.postOk("collections/flush", "{\"collectionName\": \"" + name + "\"}");
            assertThat(keys(rest, name)).hasSize(expected.size() + 1);
          });
    }
    assertThat(problems()).isEmpty();
  }

  private static List<Long> keys(RestClient rest, String collection) {
    String query =
        """
        {"collectionName": "%s", "filter": "id >= 0", "limit": 9999,
         "outputFields": ["*"], "consistencyLevel": "Strong"}
        """
            .formatted(collection);
    List<Long> keys = new ArrayList<>();
    for (JsonElement each : rest.postOk("entities/query", query).getAsJsonArray()) {
      JsonObject row = each.getAsJsonObject();
      long id = row.get("id").getAsLong();
      assertThat(row.get("text").getAsString()).isEqualTo(textOf(id));
      assertThat(row.getAsJsonArray("v").get(0).getAsFloat()).isEqualTo((float) id);
      keys.add(id);
    }
    return keys.stream().sorted().toList();
  }

  private static void insert(RestClient rest, String collection, int first, int count) {
    for (int from = first; from < first + count; from += 50) {
      String rows =
          range(from, Math.min(from + 50, first + count)).stream()
              .map(id ->
                  "{\"id\": %d, \"v\": [%1$d, 0], \"text\": \"%s\"}".formatted(id, textOf(id)))
              .collect(Collectors.joining(","));
      rest.postOk(
          "entities/insert",
          "{\"collectionName\": \"%s\", \"data\": [%s]}".formatted(collection, rows));
    }
  }

  /// Long enough for the log to have several files.
  private static String textOf(long id) {
    return id + " " + "x".repeat(2000);
  }

  private static Set<Long> range(int from, int to) {
    return LongStream.range(from, to).boxed().collect(Collectors.toCollection(TreeSet::new));
  }

  private List<Path> files(String pattern) throws IOException {
    try (Stream<Path> all =
        Files.walk(
            data.resolve(
                pattern.substring(0, pattern.lastIndexOf('/', (pattern + "*").indexOf('*')))))) {
      return all.filter(file -> data.relativize(file).toString().matches(pattern))
          .filter(Files::isRegularFile)
          .sorted()
          .toList();
    }
  }

  private static void damage(Path path, Fault fault, int offset) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      switch (fault) {
        case REMOVE -> Files.delete(path);
        case TRUNCATE -> file.setLength(offset);
        case FLIP -> {
          file.seek(offset);
          int value = file.read();
          file.seek(offset);
          file.write(value ^ 0x10);
        }
      }
    }
  }
}
