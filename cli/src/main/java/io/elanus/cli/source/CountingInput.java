package io.elanus.cli.source;

import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.Charset;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.apache.commons.io.ByteOrderMark;
import org.apache.commons.io.IOUtils;
import org.apache.commons.io.input.BOMInputStream;
import org.apache.commons.io.input.BoundedInputStream;
import org.jspecify.annotations.Nullable;

/// A file's decompressed content. It counts the bytes that are read, and fails if too many of them
/// belong to one row.
///
/// Not thread-safe.
final class CountingInput extends FilterInputStream {
  /// Stands for bytes that are invalid in the file's encoding, so that they are reported with their
  /// row.
  static final char MALFORMED = '\uFFFE';

  /// A parser makes an object of each value, so a row of tiny ones would fill the heap.
  private static final int MAX_ROW_SEPARATORS = 4_000_000;

  /// Separators are counted only in rows of more than this size.
  private static final int LONG_ROW_BYTES = 1 << 18;

  private static final int PIECE_CHARS = 8192;

  private final BoundedInputStream stored;
  private final long sizeBytes;
  private Charset encoding = StandardCharsets.UTF_8;
  private String separators = "";
  private long rowBytes;
  private long rowSeparators;

  CountingInput(Path file) throws IOException {
    super(null);
    sizeBytes = Files.size(file);
    stored = BoundedInputStream.builder().setPath(file).get();
    try {
      in = Format.decompress(file, new BufferedInputStream(stored));
    } catch (IOException e) {
      stored.close();
      throw e;
    }
  }

  CountingInput(byte[] content) throws IOException {
    super(null);
    sizeBytes = content.length;
    stored = BoundedInputStream.builder().setByteArray(content).get();
    in = stored;
  }

  /// Returns the text in the encoding of its byte order mark, else in `known`, else in UTF-8.
  Reader reader(@Nullable Charset known) throws IOException {
    BOMInputStream text =
        BOMInputStream.builder()
            .setInputStream(this)
            .setByteOrderMarks(
                ByteOrderMark.UTF_8,
                ByteOrderMark.UTF_16LE,
                ByteOrderMark.UTF_16BE,
                ByteOrderMark.UTF_32LE,
                ByteOrderMark.UTF_32BE)
            .get();
    encoding =
        text.hasBOM()
            ? Charset.forName(text.getBOMCharsetName())
            : Objects.requireNonNullElse(known, encoding);
    return new InputStreamReader(
        text,
        encoding
            .newDecoder()
            .onMalformedInput(CodingErrorAction.REPLACE)
            .onUnmappableCharacter(CodingErrorAction.REPLACE)
            .replaceWith(String.valueOf(MALFORMED)));
  }

  /// Returns the complaint about a [#MALFORMED] character from the [#reader].
  String malformed() {
    return "the text is not valid %s; name its encoding with --encoding, such as windows-1252 for Western or windows-1250 for Central European text"
        .formatted(encoding);
  }

  /// Returns the next characters of a [#reader], or the empty string at the end.
  String pieceOf(Reader text) throws IOException {
    beginRow();
    char[] piece = new char[PIECE_CHARS];
    return new String(piece, 0, IOUtils.read(text, piece));
  }

  /// Limits how often a row may have any of `characters`.
  void limitSeparators(String characters) {
    separators = characters;
  }

  /// Marks the beginning of a row.
  void beginRow() {
    rowBytes = 0;
    rowSeparators = 0;
  }

  double fraction() {
    return (double) stored.getCount() / Math.max(1, sizeBytes);
  }

  @Override
  public int read() throws IOException {
    byte[] single = new byte[1];
    return read(single, 0, 1) < 0 ? -1 : single[0] & 0xff;
  }

  @Override
  public int read(byte[] target, int offset, int length) throws IOException {
    if (rowBytes > FileReader.MAX_ROW_BYTES) {
      throw new IOException("the row is longer than " + (FileReader.MAX_ROW_BYTES >> 20) + " MB");
    }
    int count = in.read(target, offset, length);
    rowBytes += Math.max(0, count);
    for (int i = 0; i < count && rowBytes > LONG_ROW_BYTES; i++) {
      if (separators.indexOf(target[offset + i]) >= 0 && ++rowSeparators > MAX_ROW_SEPARATORS) {
        throw new IOException("the row has more than " + MAX_ROW_SEPARATORS + " separators");
      }
    }
    return count;
  }
}
