package io.elanus.cli.source;

import io.elanus.cli.source.Sections.Syntax;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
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

  private static final Pattern XML_ENCODING =
      Pattern.compile("\\A<\\?xml[^<>]*encoding\\s*=[\\s\"']*([\\w-]+)");
  private static final Pattern HTML_ENCODING =
      Pattern.compile("(?i)(?:<meta[^<>]*charset|<\\?xml[^<>]*encoding)\\s*=[\\s\"']*([\\w-]+)");
  private static final Pattern SCRIPT_ENCODING =
      Pattern.compile("\\A(?:.*\\R)?#.*coding[:=] *([\\w-]+)");

  /// UTF-16 and ISO 2022 can pass for ASCII, but then have NUL bytes or escapes.
  private static final Pattern MISREAD = Pattern.compile("\\x00|\\e\\$|" + CountingInput.MALFORMED);

  private static final Set<String> IMAGES = Set.of("svg", "eps", "ps", "ai", "xpm");
  private static final Set<String> MARKDOWN = Set.of("md", "markdown", "mdx", "qmd", "rmd");
  private static final Set<String> UNDERLINED = Set.of("rst", "rest", "txt");

  private final TextExtractor extractor = new TextExtractor();
  private final boolean allowsSecrets;
  private final @Nullable Charset chosenEncoding;

  Documents(boolean allowsSecrets, @Nullable Charset chosenEncoding) {
    this.allowsSecrets = allowsSecrets;
    this.chosenEncoding = chosenEncoding;
  }

  /// Returns why `file` is not read as a document, or null if it is. Reads the whole file, which
  /// also finds a corrupt archive before any of its rows is written.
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
      Reader reader = in.reader(encodingOf(file));
      String piece = in.pieceOf(reader);
      // Terminal logs have backspaces and escapes.
      long controls =
          piece.chars().filter(each -> each < '\b' || (each > '\r' && each < '\033')).count();
      if (piece.isEmpty()) {
        return "empty";
      } else if (piece.startsWith("%PDF-") || 200 * controls > piece.length()) {
        return SkippedFiles.BINARY;
      } else if (!isNamed && IMAGES.contains(Format.extension(file))) {
        return "image";
      }
      // Manuals quote the header of a key.
      boolean hasKey = !MARKDOWN.contains(Format.extension(file)) && Secrets.hasKeyHeader(piece);
      boolean isMalformed = false;
      long chars = 0;
      String overlap = "";
      for (; !piece.isEmpty(); piece = in.pieceOf(reader)) {
        chars += piece.length();
        if (!isNamed && chars > FileReader.MAX_ROW_BYTES) {
          return SkippedFiles.TOO_LARGE;
        }
        // Without its NUL bytes, appended UTF-16 matches too.
        String text = overlap + piece.replace("\0", "");
        hasKey |= Secrets.containsKey(text) || Secrets.containsCredential(file, text);
        isMalformed |= piece.indexOf(CountingInput.MALFORMED) >= 0;
        overlap = text.substring(Math.max(0, text.length() - Secrets.OVERLAP_CHARS));
      }
      if (hasKey && !allowsSecrets) {
        throw new Secrets.SecretException(SkippedFiles.PRIVATE_KEY);
      } else if (isMalformed) {
        throw new IOException(in.malformed());
      }
      return null;
    }
  }

  /// Reads all of a text, and returns the complaint if it is not valid in its encoding, or if
  /// `--encoding` changes one that is valid without it.
  @Nullable String encodingFault(Path file) throws IOException {
    if (isOffice(file)) {
      return null;
    }
    Charset own = declaredEncoding(file);
    try (CountingInput in = new CountingInput(file);
        CountingInput again = new CountingInput(file)) {
      Reader text = in.reader(encodingOf(file));
      Reader ownText = again.reader(own);
      boolean mayBeOwn = chosenEncoding != null;
      boolean differs = false;
      for (String piece = in.pieceOf(text); !piece.isEmpty(); piece = in.pieceOf(text)) {
        if (piece.indexOf(CountingInput.MALFORMED) >= 0) {
          return in.malformed();
        }
        String ownPiece = mayBeOwn ? again.pieceOf(ownText) : piece;
        mayBeOwn = mayBeOwn && !MISREAD.matcher(ownPiece).find();
        differs |= !ownPiece.equals(piece);
      }
      return mayBeOwn && differs
          ? "it is valid %s, which --encoding would garble; import it without that option"
              .formatted(own)
          : null;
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
    try (InputStream in = new CountingInput(file)) {
      return new String(in.readNBytes(PROBE_BYTES), StandardCharsets.ISO_8859_1);
    }
  }

  /// Returns the encoding of a text without a byte order mark. A notebook is always UTF-8.
  private Charset encodingOf(Path file) throws IOException {
    boolean isNotebook = Format.extension(file).equals("ipynb");
    return chosenEncoding == null || isNotebook ? declaredEncoding(file) : chosenEncoding;
  }

  private static Charset declaredEncoding(Path file) throws IOException {
    Pattern declaration =
        switch (Format.extension(file)) {
          case "html", "htm", "xhtml", "xhtm" -> HTML_ENCODING;
          case "py", "rb" -> SCRIPT_ENCODING;
          default -> XML_ENCODING;
        };
    Matcher declared = declaration.matcher(startOf(file));
    // Like a browser, take ISO-8859-1 for its superset, and disbelieve UTF-16 that reads as ASCII.
    String name =
        declared.find() && !declared.group(1).matches("(?i)utf-?(16|32).*")
            ? declared.group(1).replaceFirst("(?i)^(iso-8859-1|latin-?1)$", "windows-1252")
            : "UTF-8";
    return Charset.forName(name, StandardCharsets.UTF_8);
  }

  /// Opens a file that has no [#obstacle], with `name` as the path in its rows.
  FileReader open(Path file, String name, Consumer<String> notes) throws IOException {
    boolean isOffice = isOffice(file);
    boolean isNotebook = Format.extension(file).equals("ipynb");
    if (isOffice
        || isNotebook
        || (HTML.matcher(file.toString()).find() && extractor.isInstalled())) {
      if (isOffice && Truncation.isCutOff(file)) {
        throw new IOException("its end is missing");
      }
      byte[] text = isNotebook ? cellsOf(file) : extractor.textOf(file, encodingOf(file));
      Syntax syntax = isOffice ? Syntax.EXTRACTED : isNotebook ? Syntax.PLAIN : Syntax.HTML;
      String content =
          Sections.MARK.matcher(new String(text, StandardCharsets.UTF_8)).replaceAll("");
      if (content.chars().filter(each -> each == '\f').count() > MAX_PAGES) {
        throw new IOException("it has more than " + MAX_PAGES + " pages");
      } else if (!allowsSecrets
          && (Secrets.containsKey(content) || Secrets.containsCredential(file, content))) {
        throw new Secrets.SecretException(SkippedFiles.PRIVATE_KEY);
      } else if (!content.isBlank()) {
        return new PassageReader(
            file, name, new CountingInput(text), /* encoding= */ null, new Sections(syntax));
      } else if (isOffice || isNotebook) {
        throw new IOException("it has no text; text in images is not recognized");
      }
      // HTML that shows no text is source code.
    } else if (HTML.matcher(file.toString()).find()) {
      notes.accept("HTML is read with its markup, which the documents extra would remove");
    }
    String extension = Format.extension(file);
    Syntax syntax =
        MARKDOWN.contains(extension)
            ? Syntax.MARKDOWN
            : UNDERLINED.contains(extension) ? Syntax.UNDERLINED : Syntax.PLAIN;
    return new PassageReader(
        file, name, new CountingInput(file), encodingOf(file), new Sections(syntax));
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
  public void close() {
    extractor.close();
  }
}
