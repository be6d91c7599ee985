package io.elanus.cli.source;

import io.elanus.cli.source.Sections.Syntax;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.TokenStreamContext;

/// Tells documents from other files, and opens them as text.
///
/// Not thread-safe.
final class Documents implements AutoCloseable {
  private static final int PROBE_BYTES = 8192;
  private static final int MAX_PAGES = 50_000;
  private static final Pattern HTML = Pattern.compile("(?i)\\.x?html?$");
  private static final Pattern OFFICE =
      Pattern.compile("(?i)\\.(pdf|rtf|epub|msg|(doc|xls|ppt)[xm]?|od[tsp])$");

  /// Formats in which even a document without text has bytes.
  private static final Pattern NEVER_EMPTY = Pattern.compile("(?i)\\.(doc|xls|msg|ipynb|gz|zst)$");

  private static final Pattern DECLARED_ENCODING =
      Pattern.compile("(?i)(?:<meta[^<>]*charset|<\\?xml[^<>]*encoding)\\s*=[\\s\"']*([\\w-]+)");
  private static final Set<String> IMAGES = Set.of("svg", "eps", "ps", "ai", "xpm");
  private static final Set<String> MARKDOWN = Set.of("md", "markdown", "mdx", "qmd", "rmd");
  private static final Set<String> UNDERLINED = Set.of("rst", "rest", "txt");

  private final TextExtractor extractor = new TextExtractor();
  private final boolean allowsSecrets;

  Documents(boolean allowsSecrets) {
    this.allowsSecrets = allowsSecrets;
  }

  /// Returns why `file` is not read as a document, or null if it is.
  ///
  /// @param isNamed whether the user has named the file itself, and not its directory
  @Nullable String obstacle(Path file, boolean isNamed) throws IOException {
    if (Files.size(file) == 0 && NEVER_EMPTY.matcher(file.toString()).find()) {
      throw new IOException("it is empty");
    }
    if (isOffice(file)) {
      return extractor.isInstalled() ? null : SkippedFiles.NEEDS_EXTRA;
    }
    try (CountingInput in = new CountingInput(file)) {
      String start = new String(in.readNBytes(PROBE_BYTES), StandardCharsets.ISO_8859_1);
      // Terminal logs have backspaces and escapes.
      long controls =
          start.chars().filter(each -> each < '\b' || (each > '\r' && each < '\033')).count();
      if (start.isEmpty()) {
        return "empty";
      } else if (start.startsWith("%PDF-")
          || (200 * controls > start.length() && !Encodings.isUtf16(start))) {
        return SkippedFiles.BINARY;
      } else if (!isNamed && IMAGES.contains(Format.extension(file))) {
        return "image";
      }
    }
    return obstacleInText(file, isNamed);
  }

  /// Reads the whole file, which also finds a corrupt archive before any of its rows is written.
  private @Nullable String obstacleInText(Path file, boolean isNamed) throws IOException {
    try (CountingInput in = new CountingInput(file)) {
      byte[] piece = in.readNBytes(PROBE_BYTES);
      // Manuals quote the header of a key.
      boolean hasKey =
          !MARKDOWN.contains(Format.extension(file))
              && Secrets.hasKeyHeader(new String(piece, StandardCharsets.ISO_8859_1));
      long sizeBytes = 0;
      String overlap = "";
      for (; piece.length > 0; piece = in.readNBytes(PROBE_BYTES)) {
        sizeBytes += piece.length;
        if (!isNamed && sizeBytes > FileReader.MAX_ROW_BYTES) {
          return SkippedFiles.TOO_LARGE;
        }
        // Without its NUL bytes, UTF-16 matches too.
        String text = overlap + new String(piece, StandardCharsets.ISO_8859_1).replace("\0", "");
        hasKey |= Secrets.containsKey(text);
        overlap = text.substring(Math.max(0, text.length() - Secrets.OVERLAP_CHARS));
        in.beginRow();
      }
      return hasKey && !allowsSecrets ? SkippedFiles.PRIVATE_KEY : null;
    }
  }

  /// Some of the extensions are also used for plain text.
  private static boolean isOffice(Path file) throws IOException {
    if (!Set.of("doc", "xls", "msg").contains(Format.extension(file))) {
      return OFFICE.matcher(file.toString()).find();
    }
    String start = startOf(file);
    return start.indexOf(0) >= 0 || start.startsWith("{\\rtf");
  }

  private static String startOf(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(PROBE_BYTES), StandardCharsets.ISO_8859_1);
    }
  }

  private static Charset encodingOfHtml(Path file, Consumer<String> notes) throws IOException {
    Matcher declared = DECLARED_ENCODING.matcher(startOf(file));
    // Browsers read ISO-8859-1 as its superset.
    Charset known =
        declared.find()
            ? Charset.forName(
                declared.group(1).replaceFirst("(?i)^iso-8859-1$", "windows-1252"),
                /* fallback= */ null)
            : null;
    return known == null ? Encodings.detect(file, notes) : known;
  }

  /// Opens a file that has no [#obstacle], with `name` as the path in its rows.
  FileReader open(Path file, String name, @Nullable Charset encoding, Consumer<String> notes)
      throws IOException {
    boolean isOffice = isOffice(file);
    boolean isNotebook = Format.extension(file).equals("ipynb");
    if (isOffice
        || isNotebook
        || (HTML.matcher(file.toString()).find() && extractor.isInstalled())) {
      Charset ofHtml =
          isOffice || isNotebook
              ? StandardCharsets.UTF_8
              : encoding == null ? encodingOfHtml(file, notes) : encoding;
      if (isOffice && Truncation.isCutOff(file)) {
        throw new IOException("its end is missing");
      }
      byte[] text = isNotebook ? cellsOf(file) : extractor.textOf(file, ofHtml);
      Syntax syntax = isOffice ? Syntax.EXTRACTED : isNotebook ? Syntax.PLAIN : Syntax.HTML;
      String content =
          Sections.MARK.matcher(new String(text, StandardCharsets.UTF_8)).replaceAll("");
      if (content.chars().filter(each -> each == '\f').count() > MAX_PAGES) {
        throw new IOException("it has more than " + MAX_PAGES + " pages");
      } else if (!allowsSecrets && Secrets.containsKey(content)) {
        throw new Secrets.PrivateKeyException();
      } else if (!content.isBlank()) {
        return new PassageReader(
            file, name, new CountingInput(text), /* encoding= */ null, new Sections(syntax), notes);
      } else if (isOffice || isNotebook) {
        throw new IOException("it has no text; text in images is not recognized");
      }
      // HTML that shows no text is source code.
    } else if (HTML.matcher(file.toString()).find()) {
      notes.accept("HTML is read with its markup, which the documents extra would remove");
    }
    Charset known = encoding == null ? Encodings.detect(file, notes) : encoding;
    String extension = Format.extension(file);
    Syntax syntax =
        MARKDOWN.contains(extension)
            ? Syntax.MARKDOWN
            : UNDERLINED.contains(extension) ? Syntax.UNDERLINED : Syntax.PLAIN;
    return new PassageReader(
        file, name, new CountingInput(file), known, new Sections(syntax), notes);
  }

  /// Returns the sources of a Jupyter notebook's cells as pages.
  private static byte[] cellsOf(Path file) throws IOException {
    StringBuilder text = new StringBuilder();
    try (InputStream in = new CountingInput(file);
        JsonParser parser = JsonFileReader.JSON.createParser(in)) {
      for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
        TokenStreamContext context = parser.streamReadContext();
        TokenStreamContext owner = context.inArray() ? context.getParent() : context;
        // Version 3 of the format has the cells in worksheets, and their code in `input`.
        boolean isCell =
            (owner.getNestingDepth() == 3 || owner.getNestingDepth() == 5)
                && "cells".equals(owner.getParent().getParent().currentName());
        if (isCell && token == JsonToken.START_OBJECT) {
          text.append("\n\f\n");
        } else if (isCell
            && token == JsonToken.VALUE_STRING
            && ("source".equals(owner.currentName()) || "input".equals(owner.currentName()))) {
          text.append(parser.getString().replace('\f', ' '));
        }
      }
    } catch (JacksonException e) {
      throw new IOException(e.getOriginalMessage(), e);
    }
    return text.toString().getBytes(StandardCharsets.UTF_8);
  }

  @Override
  public void close() throws IOException {
    extractor.close();
  }
}
