package io.elanus.common.ingest.parquet;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.common.ingest.NumberArray;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Compares the reader with pyarrow and tests it on corrupt and hostile files. The fixtures are
/// written by `src/test/resources/parquet/generate.py`.
class ParquetReaderTest {
  private static final Path FIXTURES = Path.of("src/test/resources/parquet");

  private final MemoryBudget budget =
      new MemoryBudget(/* heapBytes= */ 64 << 20, /* offHeapBytes= */ 16 << 20);

  private void read(byte[] file, Consumer<JsonNode> rows) {
    try (Workspace workspace = Workspace.open(budget, "the import", Cancellation.NONE)) {
      AtomicLong rowBytes = new AtomicLong();
      LongConsumer reserve =
          bytes -> {
            workspace.reserveHeap(bytes);
            rowBytes.addAndGet(bytes);
          };
      ParquetReader.Source source =
          (offset, length) -> Arrays.copyOfRange(file, (int) offset, (int) offset + length);
      try (ParquetReader reader = new ParquetReader(source, file.length, workspace, reserve)) {
        reader.columns().forEach(reader::select);
        for (JsonNode row = reader.next(); row != null; row = reader.next()) {
          rows.accept(row);
          workspace.releaseHeap(rowBytes.getAndSet(0));
        }
      }
    } finally {
      assertThat(budget.reservedBytes()).isZero();
    }
  }

  private static byte[] hostile(String name) throws IOException {
    return Files.readAllBytes(FIXTURES.resolve("hostile/" + name + ".parquet"));
  }

  /// Returns the files `TABLE-VARIANT.parquet`, whose expected rows are in `TABLE.jsonl`.
  static List<Path> layouts() throws IOException {
    String directory = System.getProperty("elanus.parquet.layouts", FIXTURES + "/layouts");
    try (Stream<Path> files = Files.list(Path.of(directory))) {
      return files.filter(file -> file.toString().endsWith(".parquet")).sorted().toList();
    }
  }

  private static int compare(JsonNode actual, JsonNode expected) {
    return actual.isFloatingPointNumber() && expected.isNumber()
        ? Double.compare(actual.doubleValue(), expected.doubleValue())
        : actual.toString().compareTo(expected.toString());
  }

  @ParameterizedTest
  @MethodSource("layouts")
  void readsTheSameRowsAsPyarrow(Path file) throws IOException {
    String table = file.getFileName().toString().replaceAll("-.*", ".jsonl");
    Iterator<String> expected = Files.readAllLines(file.resolveSibling(table)).iterator();

    read(
        Files.readAllBytes(file),
        row -> {
          JsonNode expectedRow = JsonMapper.shared().readTree(expected.next());
          assertThat(row.equals(ParquetReaderTest::compare, expectedRow))
              .as("%s is %s", row, expectedRow)
              .isTrue();
        });

    assertThat(expected).isExhausted();
  }

  @ParameterizedTest
  @MethodSource("layouts")
  void corruptionCausesNoOtherErrorAndLeaksNothing(Path file) throws IOException {
    byte[] intact = Files.readAllBytes(file);
    Rng rng = new Rng(intact.length);
    int rejected = 0;
    for (int i = Integer.getInteger("elanus.parquet.mutations", 50); i > 0; i--) {
      byte[] corrupt = intact.clone();
      corrupt[rng.nextInt(corrupt.length)] = (byte) rng.nextInt(256);
      try {
        read(corrupt, _ -> {});
      } catch (ParquetException e) {
        rejected++;
      }
    }
    assertThat(rejected).isPositive();
  }

  @ParameterizedTest
  @ValueSource(strings = {"snappy", "gzip", "brotli", "zstd", "lz4_raw"})
  void noCodecWritesBeyondTheDeclaredSize(String codec) {
    assertThatThrownBy(() -> read(hostile("overrun-" + codec), _ -> {}))
        .hasMessageMatching(".*a page (does not have its declared size|is not valid).*");
  }

  @Test
  void rejectsHugePagesAndRows() {
    assertThatThrownBy(() -> read(hostile("huge-page"), _ -> {}))
        .hasMessageContaining("write smaller pages");
    assertThatThrownBy(() -> read(hostile("huge-row"), _ -> {}))
        .hasMessageContaining(MemoryBudget.SETTING);
    assertThatThrownBy(() -> read(hostile("huge-vector"), _ -> {}))
        .hasMessageContaining(MemoryBudget.SETTING);
  }

  @Test
  void decodesListsOfNumbersInBulk() throws IOException {
    List<JsonNode> rows = new ArrayList<>();
    read(
        Files.readAllBytes(FIXTURES.resolve("layouts/vectors-dictionary-none-v1.parquet")),
        rows::add);

    assertThat(rows.getFirst().values()).hasSize(6).hasOnlyElementsOfType(NumberArray.class);
  }

  @Test
  void readsAPageThatIsLargerThanTheBudget(@TempDir Path spill) throws IOException {
    budget.spillTo(spill);
    AtomicLong characters = new AtomicLong();

    read(hostile("large-group"), row -> characters.addAndGet(row.get("s").stringValue().length()));

    // The file has 1000 strings of 60,000 characters.
    assertThat(characters).hasValue(60_000_000);
  }

  @Test
  void verifiesChecksums() throws IOException {
    byte[] file =
        Files.readAllBytes(FIXTURES.resolve("layouts/types-dictionary-snappy-v2-7.parquet"));
    file[30] ^= 1; // Inside the first dictionary.

    assertThatThrownBy(() -> read(file, _ -> {})).hasMessageContaining("wrong checksum");
  }

  @Test
  void boundsTheNestingOfMetadata() {
    byte[] lists = new byte[100_000];
    Arrays.fill(lists, (byte) 0x19); // Thrift's header of a list that contains one list.

    assertThatThrownBy(() -> new ThriftStruct(new ByteCursor(MemorySegment.ofArray(lists))))
        .hasMessageContaining("nested too deeply");
  }
}
