package io.elanus.cli;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.RowAssembler;
import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;

/// `elanus export`: writes a snapshot of a collection to a Parquet file.
final class ExportCommand implements RowCommand {
  @Override
  public String help() {
    return """
    Usage: elanus export COLLECTION [--output FILE] [OPTIONS]

    Writes the rows of a loaded collection, as they are at one moment, to a Parquet file. The file includes the
    schema, partitions and indexes, from which 'elanus import' creates the same collection.

    Options:
      --output FILE          The file to write (default: COLLECTION.parquet).
      --filter EXPRESSION    Exports only the rows that match.
      --force                Replaces an existing file, unless there are no rows.
    """;
  }

  @Override
  public List<String> parameters() {
    return List.of("COLLECTION");
  }

  @Override
  public boolean run(Invocation invocation) {
    RemoteCollection collection = invocation.collection(invocation.argument(0));
    CollectionDefinition definition = collection.describe();
    definition.checkComplete();
    Path file = Path.of(invocation.option("output", collection.name() + ".parquet"));
    if (!file.toString().toLowerCase(Locale.ROOT).endsWith(".parquet")) {
      throw new UsageException("the file has the Parquet format, so --output must end in .parquet");
    }
    if (Files.exists(file) && !(invocation.has("force") && Files.isRegularFile(file))) {
      throw new CommandException(
          file + " exists already; choose another --output, or add --force to replace a file");
    }
    if (!collection.isLoaded()) {
      throw new CommandException(
          "collection " + collection + " is not loaded, so its rows cannot be read");
    }
    try {
      // Only its owner can enter this directory, whatever files the writer creates in it.
      Path directory =
          Files.createTempDirectory(
              file.toAbsolutePath().getParent(), file.getFileName() + ".partial");
      invocation.onAbort(() -> remove(directory));
      Path partial = directory.resolve("rows");
      long rows = write(invocation, collection, definition, new ExportFile(partial, definition));
      publish(partial, file, rows, invocation.has("force"));
      remove(directory);
      invocation
          .terminal()
          .result(
              JsonNodeFactory.instance
                  .objectNode()
                  .put("collection", collection.name())
                  .put("file", file.toString())
                  .put("rows", rows)
                  .put("bytes", Files.size(file)),
              "Exported " + Terminal.count(rows, "row") + " to " + file + ".");
      return true;
    } catch (IOException e) {
      throw CommandException.of(file, e);
    }
  }

  private static void remove(Path directory) {
    Stream.ofNullable(directory.toFile().listFiles()).flatMap(Stream::of).forEach(File::delete);
    directory.toFile().delete();
  }

  private static void publish(Path partial, Path file, long rows, boolean isForced)
      throws IOException {
    try (FileChannel content = FileChannel.open(partial, StandardOpenOption.WRITE)) {
      content.force(/* metaData= */ true);
    }
    if (Files.exists(file) && (rows == 0 || !isForced)) {
      throw new CommandException(
          isForced
              ? "there are no rows to export, so "
                  + file
                  + " was kept; to replace it anyway, delete it first"
              : "another program has created " + file + " meanwhile; choose another --output");
    }
    if (file.getFileSystem().supportedFileAttributeViews().contains("posix")) {
      Files.setPosixFilePermissions(
          partial,
          Files.exists(file)
              ? Files.getPosixFilePermissions(file)
              : PosixFilePermissions.fromString("rw-------"));
    }
    Files.move(partial, file, StandardCopyOption.ATOMIC_MOVE);
  }

  private static long write(
      Invocation invocation,
      RemoteCollection collection,
      CollectionDefinition definition,
      ExportFile file)
      throws IOException {
    String filter = invocation.option("filter", "");
    CollectionSchema schema = definition.schema();
    // An ISO literal must have the same meaning as in a query, which uses the collection's zone.
    RowScanner scanner =
        filter.toLowerCase(Locale.ROOT).contains("iso")
            ? new RowScanner(collection, definition, /* zone= */ "")
            : new RowScanner(collection, definition);
    AtomicLong rows = new AtomicLong();
    long total;
    AtomicReference<@Nullable String> problem = new AtomicReference<>();
    try (Progress progress = new Progress(invocation.terminal(), "exporting", "rows")) {
      scanner.open();
      total = collection.count(filter);
      // An import inserts in file order.
      scanner.scan(
          definition.scanUnits(),
          filter,
          /* onlyShared= */ false,
          (partition, page) -> {
            file.write(page, partition);
            problem.updateAndGet(first -> first == null ? findProblem(schema, page) : first);
            progress.update(rows.addAndGet(page.rows()), total);
          });
    } catch (IOException | RuntimeException e) {
      file.abort();
      throw e;
    }
    file.finish();
    if (rows.get() != total) {
      invocation
          .terminal()
          .note(
              "warning: the collection counted %s; either it has changed meanwhile, or rows share a primary key and only the latest of each partition was exported"
                  .formatted(Terminal.count(total, "row")));
    }
    if (PropertyKeys.ttlMs(definition.properties()) > 0) {
      invocation
          .terminal()
          .note(
              "warning: the file does not say when its rows expire, so 'elanus import' needs --revive; 'elanus backup' keeps their time to live");
    }
    if (problem.get() != null) {
      invocation
          .terminal()
          .note(
              "warning: 'elanus import' will reject rows that were written under an earlier schema: "
                  + problem.get());
    }
    return rows.get();
  }

  /// Returns why the rows could not be inserted again, or null if they could.
  private static @Nullable String findProblem(CollectionSchema schema, Page page) {
    try {
      RowAssembler.validate(schema, page.columns(), page.rows());
      return null;
    } catch (DbException e) {
      return e.getMessage();
    }
  }
}
