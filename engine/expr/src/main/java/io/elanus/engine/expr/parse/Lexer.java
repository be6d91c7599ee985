package io.elanus.engine.expr.parse;

import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Splits a filter into tokens by longest match.
///
/// The lexer extends the Milvus 2.6 grammar in three ways that do not affect valid filters:
/// identifiers may contain any Unicode letter, raw strings `r"..."` are supported, and an unknown
/// escape sequence keeps its backslash.
///
/// Not thread-safe.
final class Lexer {
  private static final Map<String, TokenKind> KEYWORDS = keywords();

  private final String source;
  private final TokenBuffer tokens;
  private int position;

  private Lexer(String source) {
    this.source = source;
    this.tokens = new TokenBuffer(source);
  }

  static TokenBuffer tokenize(String source) {
    Lexer lexer = new Lexer(source);
    while (lexer.next()) {}
    return lexer.tokens;
  }

  private static Map<String, TokenKind> keywords() {
    Map<String, TokenKind> words = new TreeMap<>();
    addKeyword(words, "and", TokenKind.AND);
    addKeyword(words, "or", TokenKind.OR);
    addKeyword(words, "not", TokenKind.NOT);
    addKeyword(words, "in", TokenKind.IN);
    addKeyword(words, "like", TokenKind.LIKE);
    addKeyword(words, "exists", TokenKind.EXISTS);
    addKeyword(words, "iso", TokenKind.ISO);
    addKeyword(words, "interval", TokenKind.INTERVAL);
    addKeyword(words, "minimum_should_match", TokenKind.MINIMUM_SHOULD_MATCH);
    addKeyword(words, "text_match", TokenKind.TEXT_MATCH);
    addKeyword(words, "text_match_fuzzy", TokenKind.FUZZY_MATCH);
    addKeyword(words, "phrase_match", TokenKind.PHRASE_MATCH);
    addKeyword(words, "random_sample", TokenKind.RANDOM_SAMPLE);
    addKeyword(words, "array_length", TokenKind.ARRAY_LENGTH);
    for (String prefix : new String[] {"json", "array"}) {
      addKeyword(words, prefix + "_contains", TokenKind.CONTAINS);
      addKeyword(words, prefix + "_contains_all", TokenKind.CONTAINS_ALL);
      addKeyword(words, prefix + "_contains_any", TokenKind.CONTAINS_ANY);
    }
    for (String spatial :
        new String[] {
          "equals", "touches", "overlaps", "crosses", "contains", "intersects", "within", "dwithin"
        }) {
      addKeyword(words, "st_" + spatial, TokenKind.SPATIAL);
    }
    addKeyword(words, "st_isvalid", TokenKind.SPATIAL);
    for (String truth : new String[] {"true", "True", "TRUE", "false", "False", "FALSE"}) {
      words.put(truth, TokenKind.BOOLEAN);
    }
    return words;
  }

  private static void addKeyword(Map<String, TokenKind> words, String lower, TokenKind kind) {
    words.put(lower, kind);
    words.put(lower.toUpperCase(Locale.ROOT), kind);
  }

  private char peek(int ahead) {
    int i = position + ahead;
    return i < source.length() ? source.charAt(i) : '\0';
  }

  /// Adds the next token, and returns false if it is the end of the input.
  private boolean next() {
    while (position < source.length() && " \t\r\n".indexOf(source.charAt(position)) >= 0) {
      position++;
    }
    if (position >= source.length()) {
      tokens.add(TokenKind.END, source.length(), source.length());
      return false;
    }
    char c = source.charAt(position);
    if (isDigit(c) || (c == '.' && isDigit(peek(1)))) {
      number();
    } else if (stringStart(position) >= 0) {
      int end = stringEnd(position);
      emit(TokenKind.STRING, end);
    } else if (isNameStart(position)) {
      word();
    } else if (source.startsWith("$meta", position)) {
      nameOrPath(position + "$meta".length(), TokenKind.META);
    } else if (c == '$' && memberEnd(position + 1) > 0) {
      emit(TokenKind.ELEMENT, memberEnd(position + 1));
    } else {
      symbol(c);
    }
    return true;
  }

  private void emit(TokenKind kind, int end) {
    tokens.add(kind, position, end);
    position = end;
  }

  private static boolean isDigit(char c) {
    return c >= '0' && c <= '9';
  }

  private boolean isNameStart(int i) {
    char c = source.charAt(i);
    return c < 128
        ? (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'
        : Character.isLetter(source.codePointAt(i));
  }

  private int nameEnd(int from) {
    int i = from;
    while (i < source.length()) {
      int c = source.codePointAt(i);
      boolean part =
          c < 128
              ? (c >= 'a' && c <= 'z')
                  || (c >= 'A' && c <= 'Z')
                  || (c >= '0' && c <= '9')
                  || c == '_'
              : Character.isLetterOrDigit(c) || Character.getType(c) == Character.NON_SPACING_MARK;
      if (!part) {
        break;
      }
      i += Character.charCount(c);
    }
    return i;
  }

  private void word() {
    int end = nameEnd(position);
    String word = source.substring(position, end);
    if (word.equals("is") && source.startsWith("is not null", position)) {
      emit(TokenKind.IS_NOT_NULL, position + "is not null".length());
    } else if (word.equals("IS") && source.startsWith("IS NOT NULL", position)) {
      emit(TokenKind.IS_NOT_NULL, position + "is not null".length());
    } else if (source.startsWith("is null", position) || source.startsWith("IS NULL", position)) {
      emit(TokenKind.IS_NULL, position + "is null".length());
    } else {
      TokenKind keyword = KEYWORDS.get(word);
      if (keyword != null && !isName(keyword, end)) {
        emit(keyword, end);
      } else {
        nameOrPath(end, TokenKind.IDENTIFIER);
      }
    }
  }

  /// Returns whether a keyword that ends at `end` lacks what must follow it, and so names a field.
  private boolean isName(TokenKind keyword, int end) {
    int next = end;
    while (next < source.length() && Character.isWhitespace(source.charAt(next))) {
      next++;
    }
    return switch (keyword) {
      case AND, OR, NOT, IN, LIKE, EXISTS, BOOLEAN -> false;
      case ISO, INTERVAL -> !source.startsWith("'", next) && !source.startsWith("\"", next);
      case MINIMUM_SHOULD_MATCH -> !source.startsWith("=", next) || source.startsWith("==", next);
      default -> !source.startsWith("(", next);
    };
  }

  /// Emits the name that ends at `end`, together with any subscripts that immediately follow it.
  private void nameOrPath(int end, TokenKind plain) {
    int pathEnd = end;
    while (true) {
      int keyEnd = bracketEnd(pathEnd);
      if (keyEnd < 0) {
        break;
      }
      pathEnd = keyEnd;
    }
    int memberEnd = memberEnd(pathEnd);
    if (memberEnd > 0) {
      emit(TokenKind.MEMBER, memberEnd);
    } else {
      emit(pathEnd == end ? plain : TokenKind.PATH, pathEnd);
    }
  }

  /// Returns the end offset of a `[name]` at `from`, or -1 if there is none.
  private int memberEnd(int from) {
    if (from + 1 >= source.length() || source.charAt(from) != '[' || !isNameStart(from + 1)) {
      return -1;
    }
    int end = nameEnd(from + 1);
    return end < source.length() && source.charAt(end) == ']' ? end + 1 : -1;
  }

  /// Returns the end offset of a `["key"]` or `[0]` at `from`, or -1 if there is none.
  private int bracketEnd(int from) {
    if (from >= source.length() || source.charAt(from) != '[') {
      return -1;
    }
    int i = from + 1;
    if (i < source.length() && stringStart(i) >= 0) {
      i = tryStringEnd(i);
      if (i < 0) {
        return -1;
      }
    } else {
      int digits = i;
      while (i < source.length() && isDigit(source.charAt(i))) {
        i++;
      }
      if (i == digits || (source.charAt(digits) == '0' && i > digits + 1)) {
        return -1;
      }
    }
    return i < source.length() && source.charAt(i) == ']' ? i + 1 : -1;
  }

  /// Returns the offset of the opening quote if a string literal starts at `i`, otherwise -1.
  private int stringStart(int i) {
    char c = source.charAt(i);
    if (c == '"' || c == '\'') {
      return i;
    }
    int prefix = 0;
    if (source.startsWith("u8", i)) {
      prefix = 2;
    } else if (c == 'u' || c == 'U' || c == 'L' || c == 'r' || c == 'R') {
      prefix = 1;
    }
    if (prefix == 0 || i + prefix >= source.length()) {
      return -1;
    }
    char quote = source.charAt(i + prefix);
    return quote == '"' || quote == '\'' ? i + prefix : -1;
  }

  private int stringEnd(int from) {
    int end = tryStringEnd(from);
    if (end < 0) {
      throw TokenBuffer.failureAt(
          source, from, "token recognition error at: '" + source.substring(from) + "'");
    }
    return end;
  }

  /// Returns the end offset of the string literal at `from`, or -1 if it is not closed on the same
  /// line.
  private int tryStringEnd(int from) {
    int open = stringStart(from);
    char quote = source.charAt(open);
    for (int i = open + 1; i < source.length(); i++) {
      char c = source.charAt(i);
      if (c == quote) {
        return i + 1;
      }
      if (c == '\n' || c == '\r') {
        return -1;
      }
      if (c == '\\') {
        i++;
        if (i < source.length() && (source.charAt(i) == '\n' || source.charAt(i) == '\r')) {
          return -1;
        }
      }
    }
    return -1;
  }

  private void number() {
    int end = hexFloatEnd();
    if (end > 0) {
      emit(TokenKind.FLOATING, end);
      return;
    }
    char second = peek(1);
    if (source.charAt(position) == '0' && (second == 'x' || second == 'X') && isHex(peek(2))) {
      emit(TokenKind.INTEGER, skipDigits(position + 2, /* hex= */ true));
      return;
    }
    if (source.charAt(position) == '0' && (second == 'b' || second == 'B') && isBinary(peek(2))) {
      int i = position + 2;
      while (i < source.length() && isBinary(source.charAt(i))) {
        i++;
      }
      emit(TokenKind.INTEGER, i);
      return;
    }
    int digits = skipDigits(position, /* hex= */ false);
    int i = digits;
    boolean floating = false;
    if (i < source.length() && source.charAt(i) == '.') {
      floating = true;
      i = skipDigits(i + 1, /* hex= */ false);
    }
    int exponent = exponentEnd(i, 'e');
    if (exponent > 0) {
      floating = true;
      i = exponent;
    }
    // A leading zero starts an octal integer, which ends before an 8 or a 9.
    if (!floating && source.charAt(position) == '0') {
      i = position + 1;
      while (i < digits && source.charAt(i) < '8') {
        i++;
      }
    }
    emit(floating ? TokenKind.FLOATING : TokenKind.INTEGER, i);
  }

  /// Returns the end offset of a literal such as `0x1.8p1` at the current position, or -1.
  private int hexFloatEnd() {
    char second = peek(1);
    if (source.charAt(position) != '0' || (second != 'x' && second != 'X')) {
      return -1;
    }
    int i = skipDigits(position + 2, /* hex= */ true);
    int digits = i - position - 2;
    if (i < source.length() && source.charAt(i) == '.') {
      int fraction = skipDigits(i + 1, /* hex= */ true);
      digits += fraction - i - 1;
      i = fraction;
    }
    return digits == 0 ? -1 : exponentEnd(i, 'p');
  }

  /// Returns the end offset of an exponent at `i`, or -1 if there is none. `marker` is its
  /// lowercase letter; setting bit 0x20 lowercases the input.
  private int exponentEnd(int i, char marker) {
    if (i >= source.length() || (source.charAt(i) | 0x20) != marker) {
      return -1;
    }
    int j = i + 1;
    if (j < source.length() && (source.charAt(j) == '+' || source.charAt(j) == '-')) {
      j++;
    }
    int end = skipDigits(j, /* hex= */ false);
    return end == j ? -1 : end;
  }

  private int skipDigits(int from, boolean hex) {
    int i = from;
    while (i < source.length() && (hex ? isHex(source.charAt(i)) : isDigit(source.charAt(i)))) {
      i++;
    }
    return i;
  }

  private static boolean isHex(char c) {
    return c < 128 && Character.digit(c, 16) >= 0;
  }

  private static boolean isBinary(char c) {
    return c == '0' || c == '1';
  }

  private void symbol(char c) {
    char second = peek(1);
    TokenKind pair = twoCharacters(c, second);
    if (pair != null) {
      emit(pair, position + 2);
      return;
    }
    TokenKind single =
        switch (c) {
          case '(' -> TokenKind.LPAREN;
          case ')' -> TokenKind.RPAREN;
          case '[' -> TokenKind.LBRACKET;
          case ']' -> TokenKind.RBRACKET;
          case '{' -> TokenKind.LBRACE;
          case '}' -> TokenKind.RBRACE;
          case ',' -> TokenKind.COMMA;
          case '=' -> TokenKind.ASSIGN;
          case '<' -> TokenKind.LT;
          case '>' -> TokenKind.GT;
          case '+' -> TokenKind.PLUS;
          case '-' -> TokenKind.MINUS;
          case '*' -> TokenKind.STAR;
          case '/' -> TokenKind.SLASH;
          case '%' -> TokenKind.PERCENT;
          case '&' -> TokenKind.BIT_AND;
          case '|' -> TokenKind.BIT_OR;
          case '^' -> TokenKind.BIT_XOR;
          case '~' -> TokenKind.BIT_NOT;
          case '!' -> TokenKind.NOT;
          default ->
              throw TokenBuffer.failureAt(
                  source,
                  position,
                  "token recognition error at: '"
                      + Character.toString(source.codePointAt(position))
                      + "'");
        };
    emit(single, position + 1);
  }

  private static @Nullable TokenKind twoCharacters(char first, char second) {
    return switch (first) {
      case '<' -> second == '=' ? TokenKind.LE : second == '<' ? TokenKind.SHIFT_LEFT : null;
      case '>' -> second == '=' ? TokenKind.GE : second == '>' ? TokenKind.SHIFT_RIGHT : null;
      case '=' -> second == '=' ? TokenKind.EQ : second == '~' ? TokenKind.REGEX : null;
      case '!' -> second == '=' ? TokenKind.NE : second == '~' ? TokenKind.NOT_REGEX : null;
      case '*' -> second == '*' ? TokenKind.POWER : null;
      case '&' -> second == '&' ? TokenKind.AND : null;
      case '|' -> second == '|' ? TokenKind.OR : null;
      default -> null;
    };
  }
}
