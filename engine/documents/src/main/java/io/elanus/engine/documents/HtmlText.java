package io.elanus.engine.documents;

import static io.elanus.engine.documents.ExtractedText.MARK;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import org.jsoup.Jsoup;
import org.jsoup.nodes.Element;
import org.jsoup.nodes.Node;
import org.jsoup.nodes.TextNode;
import org.jsoup.parser.Parser;
import org.jsoup.parser.Tag;
import org.jsoup.parser.TagSet;
import org.jsoup.select.NodeVisitor;
import org.jspecify.annotations.Nullable;

/// Extracts the text of an HTML file. It keeps the lines of its source, which Tika's events do not
/// tell, so its blocks are separated by marks: the level of the heading that follows, or 0, between
/// two characters U+001F.
final class HtmlText implements NodeVisitor {
  /// The elements in which no block starts.
  private static final Set<String> UNDIVIDED =
      Set.of("pre", "table", "h1", "h2", "h3", "h4", "h5", "h6");

  /// The elements that a browser sets apart, although jsoup does not count them as blocks.
  private static final Set<String> SEPARATE =
      Set.of("br", "button", "legend", "option", "summary", "textarea");

  private final StringBuilder text = new StringBuilder();
  private long line = 1;

  private HtmlText() {}

  static String read(Path file, String encoding) throws IOException {
    HtmlText html = new HtmlText();
    // In HTML, a tag of XHTML such as `<script/>` would stay open, and hide the rest of the file.
    Parser parser =
        Parser.htmlParser().tagSet(TagSet.Html().onNewTag(tag -> tag.set(Tag.SelfClose)));
    Jsoup.parse(file, encoding, /* baseUri= */ "", parser.setTrackPosition(true)).traverse(html);
    return html.text.toString();
  }

  @Override
  public void head(Node node, int depth) {
    if (separates(node) || separates(node.previousSibling())) {
      append(text.isEmpty() || Character.isWhitespace(text.charAt(text.length() - 1)) ? "" : " ");
    }
    if (isHeading(node)) {
      text.append(MARK).append(node.normalName().charAt(1)).append(MARK);
    } else if (startsBlock(node)) {
      text.append(MARK).append(0).append(MARK);
    }
    if (node instanceof TextNode words) {
      append("\n".repeat((int) Math.max(0, node.sourceRange().start().lineNumber() - line)));
      boolean isOneLine = node.sourceRange().end().lineNumber() <= line;
      String whole = words.getWholeText().replace(ExtractedText.SOFT_HYPHEN, "");
      append(whole.replaceAll(isOneLine ? "[\\h\\s]+" : "[\\h\\r]+", " "));
    }
  }

  @Override
  public void tail(Node node, int depth) {
    if (isHeading(node)) {
      text.append(MARK).append(0).append(MARK);
    }
  }

  private static boolean isHeading(Node node) {
    return node.normalName().matches("h[1-6]");
  }

  private static boolean startsBlock(Node node) {
    Node previous = node.previousSibling();
    if (previous != null && UNDIVIDED.contains(previous.normalName())) {
      return true;
    }
    return node instanceof Element element
        && element.isBlock()
        && element.parents().stream().map(Element::normalName).noneMatch(UNDIVIDED::contains);
  }

  /// Returns whether the words of `node` are separate from those around it.
  private static boolean separates(@Nullable Node node) {
    return node instanceof Element element
        && (element.isBlock() || SEPARATE.contains(element.normalName()));
  }

  private void append(String part) {
    ExtractedText.checkLength(text.length() + part.length());
    line += part.chars().filter(each -> each == '\n').count();
    text.append(part.replace('\f', ' ').replace(MARK, ' '));
  }
}
