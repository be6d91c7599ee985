package io.elanus.role.data.bulkimport;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.common.ingest.CsvOptions;
import io.elanus.common.ingest.ImportFileFormat;
import io.elanus.common.ingest.JsonRows;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.engine.text.function.TextFunctions;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.DataNodeService.FileUnit;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.CharacterCodingException;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.exc.JacksonIOException;
import tools.jackson.databind.JsonNode;

/// Reads a [FileUnit] as column batches, validated by the same rules as an insert. Errors have the
/// code IMPORT_FAILED and include the 1-based row number.
///
/// Not thread-safe.
final class ImportBatchReader implements AutoCloseable {

  /// The keys of a file are allocated as one range, whose length is an int.
  private static final long MAX_ROWS = 2_000_000_000;

  private final CollectionSchema schema;
  private final TextFunctions functions;
  private final CollectionMeta collection;
  private final boolean generatesKeys;

  /// Whether the file must not contain primary keys: they are auto ids, and the collection does not
  /// allow overriding them.
  private final boolean rejectsKeys;

  private final String name;
  private final RowSource source;
  private final BatchMemory memory;
  private long rows;

  /// Opens the files. The reader reserves memory in `workspace` and stops when that is cancelled.
  ///
  /// @throws DbException IMPORT_FAILED if a file is missing or malformed
  ImportBatchReader(
      ImportFiles files, CollectionMeta collection, FileUnit unit, Workspace workspace) {
    this.memory = new BatchMemory(workspace, collection.schema());
    this.schema = collection.schema();
    this.functions = new TextFunctions(schema);
    this.collection = collection;
    this.generatesKeys = schema.primaryKey().isAutoId();
    this.rejectsKeys =
        generatesKeys && !PropertyKeys.allowsInsertAutoId(collection.options().properties());
    this.name = unit.name();
    try {
      this.source = open(files, unit);
    } catch (JacksonException e) {
      throw invalidFile(reason(e)).causedBy(e);
    }
  }

  private RowSource open(ImportFiles files, FileUnit unit) {
    String path = unit.paths().getFirst();
    return switch (ImportFileFormat.of(unit.paths())) {
      case JSON ->
          openOrClose(
              files.open(path), in -> new JsonRowSource(in, /* lines= */ false, schema, memory));
      case JSON_LINES ->
          openOrClose(
              files.open(path), in -> new JsonRowSource(in, /* lines= */ true, schema, memory));
      case CSV -> {
        CsvOptions options = CsvOptions.of(unit.options());
        yield openOrClose(files.open(path), in -> new CsvRowSource(in, schema, options, memory));
      }
      case PARQUET -> new ParquetRowSource(files, path, schema, memory);
      case NUMPY -> new NpyRowSource(files, unit.paths(), schema, memory);
    };
  }

  /// Creates a source on `in`, and closes `in` if that fails.
  private static RowSource openOrClose(InputStream in, Function<InputStream, RowSource> reader) {
    try {
      return reader.apply(in);
    } catch (RuntimeException e) {
      try {
        in.close();
      } catch (IOException closeError) {
        e.addSuppressed(closeError);
      }
      throw e;
    }
  }

  private static String reason(JacksonException error) {
    boolean undecodable =
        error instanceof JacksonIOException && error.getCause() instanceof CharacterCodingException;
    return undecodable ? "the file is not valid UTF-8" : error.getOriginalMessage();
  }

  private DbException invalidFile(String reason) {
    return DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, "file " + name + ": " + reason);
  }

  /// Returns the number of rows read so far.
  long rows() {
    return rows;
  }

  /// Returns the next batch, or null at the end of the file.
  ///
  /// @param firstKey the auto-generated key of the file's first row; later rows count up from it
  @Nullable ColumnBatch next(long firstKey) {
    memory.beginBatch();
    try (var _ = memory.enter()) {
      return read(firstKey);
    }
  }

  private @Nullable ColumnBatch read(long firstKey) {
    List<JsonNode> batch;
    try {
      batch = source.next();
    } catch (JacksonException e) {
      throw invalidFile("after row " + source.rows() + ": " + reason(e)).causedBy(e);
    }
    if (Thread.currentThread().isInterrupted()) { // An interrupt can look like the end of the file.
      throw DbException.of(ErrorCode.CANCELED); // The node is stopping.
    }
    if (batch.isEmpty()) {
      return null;
    }
    ColumnBatch columns;
    try {
      columns = assemble(batch, firstKey + rows);
    } catch (DbException e) {
      rethrowUnlessInvalid(e);
      throw locateInvalidRow(batch, e);
    }
    rows += batch.size();
    if (rows > MAX_ROWS) {
      throw invalidFile("it has more than " + MAX_ROWS + " rows; split it");
    }
    return applyFunctions(columns);
  }

  /// Adds the outputs of BM25 and MinHash functions. [EmbeddingFiller] adds embeddings later.
  private ColumnBatch applyFunctions(ColumnBatch columns) {
    long workingBytes = TextFunctions.workingBytes(schema, field -> columns.column(field.id()));
    memory.workspace().reserveHeap(workingBytes);
    try {
      return functions.complete(columns, memory::add);
    } catch (DbException e) {
      if (e.code() != ErrorCode.PARAMETER_INVALID) {
        throw e;
      }
      throw invalidFile(
              "rows " + (rows - columns.rows() + 1) + " to " + rows + ": " + e.getMessage())
          .causedBy(e);
    } finally {
      memory.workspace().releaseHeap(workingBytes);
    }
  }

  /// Converts rows to validated columns, with defaults and with auto ids from `firstKey`.
  private ColumnBatch assemble(List<JsonNode> batch, long firstKey) {
    JsonRows read = JsonRows.read(schema, batch, JsonRows.Mode.IMPORT);
    RowAssembler assembler = new RowAssembler(collection, read.columns(), read.rows());
    FieldSchema key = schema.primaryKey();
    if (rejectsKeys && assembler.has(key)) {
      throw DbException.invalid(
          "the primary key '" + key.name() + "' is auto-generated, no need to provide");
    }
    if (generatesKeys && !assembler.has(key)) {
      assembler.put(key, RowPartitioner.autoIdColumn(key, firstKey, read.rows()));
    }
    ColumnBatch complete = assembler.build();
    EmbeddingFiller.pendingFunctions(schema, complete).stream()
        // A nullable output is null for an empty text, as in an insert.
        .filter(function -> !EmbeddingFiller.output(schema, function).isNullable())
        .forEach(function -> checkEmbeddingInput(function.inputs().getFirst(), complete));
    return complete;
  }

  /// Rejects empty strings during validation, before any model is called.
  private void checkEmbeddingInput(String input, ColumnBatch batch) {
    Column strings = RowPartitioner.column(batch, Objects.requireNonNull(schema.field(input)));
    for (int row = 0; row < batch.rows(); row++) {
      if (strings.stringAt(row).isEmpty()) {
        throw DbException.invalid(
            "field '" + input + "' is empty, TextEmbedding function does not support that");
      }
    }
  }

  /// Rethrows a cancellation or a lack of memory, which says nothing about the file.
  private void rethrowUnlessInvalid(DbException error) {
    memory.workspace().checkCancelled();
    if (error.code() == ErrorCode.RATE_LIMIT || error.code() == ErrorCode.MEMORY_LIMIT_EXCEEDED) {
      throw error;
    }
  }

  /// Revalidates a failed batch row by row and returns the error of the first invalid row.
  private DbException locateInvalidRow(List<JsonNode> batch, DbException batchError) {
    for (int i = 0; i < batch.size(); i++) {
      try (var _ = WorkScope.temporary()) {
        assemble(List.of(batch.get(i)), /* firstKey= */ 0);
      } catch (DbException e) {
        rethrowUnlessInvalid(e);
        return invalidFile("row " + (rows + i + 1) + ": " + e.getMessage()).causedBy(e);
      }
    }
    return invalidFile(
            "rows " + (rows + 1) + " to " + (rows + batch.size()) + ": " + batchError.getMessage())
        .causedBy(batchError);
  }

  @Override
  public void close() {
    source.close();
  }
}
