package io.elanus.engine.text.analyzer;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.ibm.icu.text.BreakIterator;
import io.elanus.engine.text.filter.StopWords;
import io.elanus.engine.text.token.Token;
import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import java.util.zip.ZipFile;
import org.apache.lucene.analysis.ja.JapaneseTokenizer;
import org.apache.lucene.analysis.ko.KoreanTokenizer;
import org.junit.jupiter.api.Test;
import org.tartarus.snowball.SnowballStemmer;

/// Pins what ICU and Lucene contribute to stored terms. If an upgrade changed those, queries would
/// miss the rows that were written before it. See decision 0010 before you change a checksum.
class StoredTermsTest {
  @Test
  void pinyinIsUnchanged() {
    // The blocks that are complete, so that a JDK with a newer Unicode has the same characters.
    Stream<String> han =
        Stream.of(
                characters(0x3400, 0x4DBF),
                characters(0x4E00, 0x9FFF),
                characters(0x20000, 0x2A6DF))
            .flatMap(block -> block);

    assertChecksum(
        terms("{\"tokenizer\":\"whitespace\",\"filter\":[\"pinyin\"]}", han), "0dde56d8");
  }

  @Test
  void wordBoundariesAreUnchanged() {
    Stream<String> texts = characters(0, 0x1FFFF).map(c -> "a" + c + "a 1" + c + "1 " + c + c);

    assertChecksum(terms("{\"tokenizer\":\"icu\"}", texts), "d866ca76");
  }

  @Test
  void asciiFoldingIsUnchanged() {
    String params = "{\"tokenizer\":\"whitespace\",\"filter\":[\"asciifolding\"]}";

    assertChecksum(terms(params, characters(0x80, 0xFFFF)), "804d28b6");
  }

  @Test
  void stopWordsAreUnchanged() {
    String languages =
        "arabic danish dutch english finnish french german hungarian italian norwegian portuguese russian spanish swedish thai";

    assertChecksum(
        Stream.of(languages.split(" ", -1))
            .map(language -> String.join(" ", StopWords.expand(List.of("_" + language + "_")))),
        "8718a9b5");
  }

  /// No sample of words reaches every rule and entry, so this compares the files themselves.
  @Test
  void stemmersAndDictionariesAreUnchanged() throws IOException, URISyntaxException {
    assertChecksum(files(SnowballStemmer.class, "org/tartarus/.*\\.class"), "8ef19345");
    assertChecksum(files(JapaneseTokenizer.class, ".*\\.dat"), "0043109d");
    assertChecksum(files(KoreanTokenizer.class, ".*\\.dat"), "7a83a44c");
    assertChecksum(files(BreakIterator.class, ".*\\.dict"), "e3397948");
  }

  private static Stream<String> characters(int first, int last) {
    return IntStream.rangeClosed(first, last)
        .filter(c -> Character.getType(c) != Character.SURROGATE)
        .mapToObj(Character::toString);
  }

  private static Stream<String> terms(String params, Stream<String> texts) {
    var analyzer = Analyzers.of(params);
    return texts.map(text -> analyzer.tokens(text).stream().map(Token::term).collect(joining("|")));
  }

  /// Lists the name and CRC of each file that matches `regex` in the jar of `library`.
  private static Stream<String> files(Class<?> library, String regex)
      throws IOException, URISyntaxException {
    File path = new File(library.getProtectionDomain().getCodeSource().getLocation().toURI());
    try (ZipFile jar = new ZipFile(path)) {
      List<String> files =
          jar.stream()
              .filter(entry -> entry.getName().matches(regex))
              .map(entry -> entry.getName() + " " + entry.getCrc())
              .toList();
      assertThat(files).isNotEmpty();
      return files.stream().sorted();
    }
  }

  private static void assertChecksum(Stream<String> lines, String expected) {
    CRC32 checksum = new CRC32();
    lines.forEach(line -> checksum.update((line + "\n").getBytes(StandardCharsets.UTF_8)));
    assertThat("%08x".formatted(checksum.getValue()))
        .as("stored terms may have changed; see docs/internals/decisions/0010-text-analyzers.md")
        .isEqualTo(expected);
  }
}
