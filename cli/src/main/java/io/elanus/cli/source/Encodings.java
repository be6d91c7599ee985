package io.elanus.cli.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.ibm.icu.text.CharsetDetector;
import com.ibm.icu.text.CharsetMatch;
import io.elanus.cli.terminal.Terminal;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Detects the encoding of a text file with ICU.
final class Encodings {
  private static final int PROBE_BYTES = 16 << 20;
  private static final int MAX_EXCERPTS = 500;
  private static final char REPLACEMENT = '\uFFFD';

  /// Below this, ICU's statistics are too thin to beat the most common legacy encoding.
  private static final int MIN_CONFIDENCE = 25;

  /// These differ from Windows-1252 only in their accents, which a short sample cannot tell apart.
  private static final Set<String> OTHER_LATIN =
      Set.of("ISO-8859-2", "ISO-8859-9", "windows-1250", "windows-1254");

  private static final int MIN_LATIN_BYTES = 500;
  private static final Charset WINDOWS_1252 = Charset.forName("windows-1252");

  /// Text around non-ASCII characters. It ends at a byte that is no part of a multibyte character.
  private static final Pattern EXCERPT =
      Pattern.compile("[ -~]{0,24}+[^\\x00-\\x7f][^\\x00-\\x2f]*+[ -~]{0,24}");

  private static final Pattern HIGH_RUN =
      Pattern.compile("(?:([\\x80-\\xff])(?!\\1)){4,}+|(?:[\\x81-\\x83][@-~\\x80-\\xfc]){2,}+");

  private Encodings() {}

  /// Returns whether the first bytes of a file, one per character, look like UTF-16.
  static boolean isUtf16(String start) {
    return start.matches("(?s)(\u00ff\u00fe|\u00fe\u00ff|\\x00?([\\s -~]\\x00){8}).*");
  }

  /// Returns UTF-8 unless the beginning of `file` contradicts it. Any other result is a guess,
  /// which is passed to `notes`.
  static Charset detect(Path file, Consumer<String> notes) throws IOException {
    byte[] probe;
    try (InputStream in = new CountingInput(file)) {
      probe = in.readNBytes(PROBE_BYTES);
    }
    String start = new String(probe, 0, Math.min(probe.length, 1024), ISO_8859_1);
    boolean isWide =
        start.startsWith("\u00ff\u00fe")
            || start.startsWith("\u00fe\u00ff")
            || 4 * start.chars().filter(each -> each == 0).count() > start.length();
    if (!isWide && isMostlyUtf8(probe)) {
      return UTF_8;
    }
    // ASCII, such as columns of numbers, would drown out the evidence.
    String sample =
        isWide
            ? start
            : EXCERPT
                .matcher(new String(probe, ISO_8859_1))
                .results()
                .limit(MAX_EXCERPTS)
                .map(MatchResult::group)
                .collect(Collectors.joining("\n"));
    byte[] bytes = sample.getBytes(ISO_8859_1);
    // Accented letters stand between ASCII ones, while other scripts have long runs of high bytes.
    long highBytes = sample.chars().filter(each -> each > 0x7f).count();
    boolean isLatin =
        isWide
            || 2L * HIGH_RUN.matcher(sample).results().mapToInt(run -> run.group().length()).sum()
                < highBytes;
    // Most lead bytes of Shift JIS are control characters in other encodings.
    boolean isShiftJis =
        !isLatin
            && 2 * sample.chars().filter(each -> each > 0x80 && each < 0xa0).count() >= highBytes;
    Charset guess =
        Stream.of(
                isShiftJis ? Stream.of(Charset.forName("windows-31j")) : Stream.<Charset>empty(),
                candidates(bytes),
                Stream.of(WINDOWS_1252, ISO_8859_1))
            .flatMap(each -> each)
            .filter(each ->
                isLatin
                    || !(each.equals(WINDOWS_1252)
                        || each.equals(ISO_8859_1)
                        || OTHER_LATIN.contains(each.name())))
            .filter(each -> isWide || new String(bytes, each).indexOf(REPLACEMENT) < 0)
            .findFirst()
            .orElseThrow(() ->
                new IOException(
                    "its encoding is unknown; name it with --encoding, such as windows-1252, Shift_JIS or GB18030"));
    notes.accept(
        "%s is read as %s, for example '%s'; --encoding overrides that"
            .formatted(
                file,
                guess,
                Terminal.cell(
                    new String(bytes, guess)
                        .replace("\uFEFF", "")
                        .lines()
                        .findFirst()
                        .orElse(""))));
    return guess;
  }

  /// A few invalid bytes among valid characters are damage, and another encoding would garble the
  /// latter.
  private static boolean isMostlyUtf8(byte[] probe) {
    String text = new String(probe, UTF_8);
    if (text.indexOf(REPLACEMENT) < 0) {
      return true;
    }
    // The file may contain the replacement character itself.
    long literal =
        Pattern.compile("\u00ef\u00bf\u00bd")
            .matcher(new String(probe, ISO_8859_1))
            .results()
            .count();
    long invalid = text.chars().filter(each -> each == REPLACEMENT).count() - literal;
    // The probe may end within a character.
    invalid -= probe.length == PROBE_BYTES ? 1 : 0;
    return 2 * invalid <= text.chars().filter(each -> each > 0x7f).count();
  }

  private static Stream<Charset> candidates(byte[] sample) {
    return Arrays.stream(new CharsetDetector().setText(sample).detectAll())
        .filter(match -> match.getConfidence() >= MIN_CONFIDENCE)
        .map(CharsetMatch::getName)
        .filter(name -> sample.length >= MIN_LATIN_BYTES || !OTHER_LATIN.contains(name))
        .filter(name -> !name.equals(UTF_8.name()) && Charset.isSupported(name))
        // The Windows encoding adds punctuation where the ISO one has control characters.
        .map(name -> name.equals(ISO_8859_1.name()) ? WINDOWS_1252 : Charset.forName(name));
  }
}
