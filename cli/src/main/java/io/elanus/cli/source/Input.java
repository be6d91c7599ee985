package io.elanus.cli.source;

import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import java.io.File;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The rows of a file, or of the files in a directory. A directory is read either as documents or
/// as tables, whichever it has more bytes of, so that a stray README or CSV file does not matter.
///
/// Not thread-safe. Methods throw [CommandException].
public final class Input {
  private static final int MAX_NOTES = 50;

  private record Entry(Path file, Format format, long sizeBytes) {}

  private final Path root;
  private final List<Entry> entries;
  private final int skippedFiles;
  private final ReadOptions options;
  private final Consumer<String> notes;
  private final Set<String> noted = new HashSet<>();

  private Input(
      Path root,
      List<Entry> entries,
      int skippedFiles,
      ReadOptions options,
      Consumer<String> notes) {
    this.options = options;
    this.notes = notes;
    this.root = root;
    this.entries = entries;
    this.skippedFiles = skippedFiles;
  }

  /// Finds the files at `path`. In a directory, hidden files and symbolic links are ignored.
  ///
  /// @param notes receives each guess about the files once, however often they are read
  public static Input of(Path path, ReadOptions options, Consumer<String> notes) {
    try {
      List<Path> files =
          Files.readAttributes(path, BasicFileAttributes.class).isDirectory()
              ? list(path)
              : List.of(path);
      List<Entry> known = new ArrayList<>();
      for (Path file : files) {
        Format format = Format.of(file);
        if (format != null && Files.isRegularFile(file)) {
          known.add(new Entry(file, format, Files.size(file)));
        }
      }
      if (known.isEmpty()) {
        throw new CommandException(
            path + ": expected a file, or a directory with files, ending in " + Format.EXTENSIONS);
      }
      List<Entry> documents = known.stream().filter(entry -> entry.format == Format.TEXT).toList();
      List<Entry> tables = known.stream().filter(entry -> entry.format != Format.TEXT).toList();
      List<Entry> chosen =
          tables.isEmpty() || totalBytes(documents) > totalBytes(tables) ? documents : tables;
      boolean hasCsv = chosen.stream().anyMatch(entry -> entry.format == Format.CSV);
      if (options.needsCsv() && !hasCsv) {
        throw new CommandException(
            "--delimiter, --quotes, --header and --skip-lines apply only to CSV files");
      }
      if (options.encoding() != null && !hasCsv && chosen.getFirst().format != Format.TEXT) {
        throw new CommandException("--encoding applies only to CSV and text files");
      }
      return new Input(path, chosen, files.size() - chosen.size(), options, notes);
    } catch (IOException e) {
      throw CommandException.of(path, e);
    }
  }

  private static List<Path> list(Path directory) throws IOException {
    Path real = directory.toRealPath();
    List<Path> files = new ArrayList<>();
    Files.walkFileTree(
        real,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
            return path.equals(real) || !isHidden(path)
                ? FileVisitResult.CONTINUE
                : FileVisitResult.SKIP_SUBTREE;
          }

          @Override
          public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) {
            if (attributes.isRegularFile() && !isHidden(path)) {
              files.add(directory.resolve(real.relativize(path)));
            }
            return FileVisitResult.CONTINUE;
          }
        });
    Collections.sort(files);
    return files;
  }

  private static boolean isHidden(Path path) {
    return String.valueOf(path.getFileName()).startsWith(".");
  }

  private static long totalBytes(List<Entry> entries) {
    return entries.stream().mapToLong(Entry::sizeBytes).sum();
  }

  /// Returns whether every row has the same columns as the first.
  public boolean hasFixedColumns() {
    Format format = entries.getFirst().format;
    return format == Format.TEXT || (entries.size() == 1 && format != Format.JSON);
  }

  public int fileCount() {
    return entries.size();
  }

  /// Returns the number of files in the directory that are not read.
  public int skippedFiles() {
    return skippedFiles;
  }

  /// Returns the column with the text of a passage if the files are documents, and otherwise null.
  public @Nullable String passageColumn() {
    return entries.getFirst().format == Format.TEXT ? PassageReader.TEXT : null;
  }

  /// Returns the collection that the first file was exported from, or null if it is no export.
  public @Nullable CollectionDefinition exportedCollection() {
    Entry first = entries.getFirst();
    if (first.format != Format.PARQUET) {
      return null;
    }
    try (ParquetFileReader reader = new ParquetFileReader(first.file)) {
      String definition = reader.metadata(CollectionDefinition.METADATA_KEY);
      return definition == null ? null : CollectionDefinition.decode(definition);
    } catch (IOException e) {
      throw CommandException.of(first.file, e);
    }
  }

  private void note(String guess) {
    if (noted.size() <= MAX_NOTES && noted.add(guess)) {
      notes.accept(noted.size() > MAX_NOTES ? "further notes on the files are omitted" : guess);
    }
  }

  private Charset encodingOf(Path file) throws IOException {
    return options.encoding() == null ? Encodings.detect(file, this::note) : options.encoding();
  }

  /// Starts reading at the first row.
  public Cursor open() {
    return new Cursor();
  }

  /// A position in the rows. Not thread-safe.
  public final class Cursor implements AutoCloseable {
    private final long totalBytes = Math.max(1, totalBytes(entries));
    private int index;
    private long finishedBytes;
    private @Nullable FileReader reader;

    private Cursor() {}

    /// Returns the next row, or null after the last one.
    public @Nullable Row next() {
      for (; index < entries.size(); index++) {
        Entry entry = entries.get(index);
        try {
          reader = reader == null ? open(entry) : reader;
          Row row = reader.next();
          if (row != null) {
            return row;
          }
        } catch (IOException e) {
          throw CommandException.of(entry.file, e);
        }
        close();
        finishedBytes += entry.sizeBytes;
      }
      return null;
    }

    private FileReader open(Entry entry) throws IOException {
      Path name = entry.file.equals(root) ? root.getFileName() : root.relativize(entry.file);
      return switch (entry.format) {
        case CSV ->
            new CsvFileReader(entry.file, options, encodingOf(entry.file), Input.this::note);
        case JSON -> new JsonFileReader(entry.file);
        case PARQUET -> new ParquetFileReader(entry.file);
        case TEXT ->
            new PassageReader(
                entry.file,
                String.valueOf(name).replace(File.separatorChar, '/'),
                encodingOf(entry.file));
      };
    }

    /// Returns the share of the input that has been read, from 0 to 1.
    public double fraction() {
      return (finishedBytes
              + (reader == null ? 0 : reader.fraction() * entries.get(index).sizeBytes))
          / totalBytes;
    }

    @Override
    public void close() {
      try {
        if (reader != null) {
          reader.close();
        }
      } catch (IOException e) {
        throw CommandException.of(entries.get(index).file, e);
      } finally {
        reader = null;
      }
    }
  }
}
