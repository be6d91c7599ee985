package io.elanus.engine.documents;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.xml.sax.Attributes;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.AttributesImpl;
import org.xml.sax.helpers.XMLFilterImpl;

/// Marks the paragraphs of a `.docx` file that have an outline level as headings. Tika goes by the
/// names of styles and does not report the levels, so this class watches the XML while Tika reads
/// first the styles and then the paragraphs. It also marks text boxes, which Tika does not delimit.
///
/// Not thread-safe.
final class WordHeadings {
  /// Tika omits the text that was deleted or moved away, but not its footnotes and text boxes.
  static final Set<String> HIDDEN = Set.of("del", "moveFrom");

  /// Styles can be based on each other in a cycle.
  private static final int MAX_BASE_STYLES = 32;

  private static final Pattern BUILT_IN = Pattern.compile("(?i)heading ?([1-9])");

  /// A table cell, a text box and the properties before a tracked change make no heading.
  private static final Pattern NESTING = Pattern.compile("p|tbl|pPrChange");

  private final ExtractedText text;
  private final Map<String, Integer> levels = new HashMap<>();
  private final Map<String, String> bases = new HashMap<>();

  WordHeadings(ExtractedText text) {
    this.text = text;
  }

  XMLFilterImpl newFilter() {
    return new Filter();
  }

  private int levelOf(String style) {
    String id = style;
    for (int i = 0; i < MAX_BASE_STYLES && !levels.containsKey(id) && bases.containsKey(id); i++) {
      id = bases.getOrDefault(id, "");
    }
    Matcher builtIn = BUILT_IN.matcher(id);
    return levels.getOrDefault(
        id, builtIn.matches() ? Integer.parseInt(builtIn.group(1)) : Line.TEXT);
  }

  /// Outline levels start at 0, and 9 is body text.
  private static int parseLevel(String value) {
    return value.matches("[0-8]") ? Integer.parseInt(value) + 1 : Line.TEXT;
  }

  /// Watches one part of the file.
  private final class Filter extends XMLFilterImpl {
    private String style = "";
    private boolean isBody;
    private int depth;
    private int level = Line.TEXT;

    @Override
    public void startElement(String uri, String name, String qualifiedName, Attributes attributes)
        throws SAXException {
      String value = Objects.requireNonNullElse(attributes.getValue(uri, "val"), "");
      isBody |= name.equals("body");
      depth += NESTING.matcher(name).matches() ? 1 : 0;
      if (isBody && depth == 1 && name.equals("pStyle")) {
        level = levelOf(value);
      } else if (isBody && depth == 1 && name.equals("outlineLvl")) {
        level = parseLevel(value);
      } else if (name.equals("txbxContent")) {
        text.startLine(Line.TEXT);
      } else if (name.equals("style")) {
        style = Objects.requireNonNullElse(attributes.getValue(uri, "styleId"), "");
      } else if (!style.isEmpty() && depth == 0) {
        addToStyle(name, value);
      }
      // Tika would take every style with such a name for a heading.
      boolean isHidden = name.equals("name") && value.matches("[Hh]eading.+");
      super.startElement(uri, name, qualifiedName, isHidden ? new AttributesImpl() : attributes);
    }

    private void addToStyle(String property, String value) {
      Matcher builtIn = BUILT_IN.matcher(value);
      if (property.equals("name") && builtIn.matches()) {
        levels.put(style, Integer.parseInt(builtIn.group(1)));
      } else if (property.equals("outlineLvl")) {
        levels.putIfAbsent(style, parseLevel(value));
      } else if (property.equals("basedOn")) {
        bases.put(style, value);
      }
    }

    @Override
    public void endElement(String uri, String name, String qualifiedName) throws SAXException {
      boolean isHeading = depth == 1 && level != Line.TEXT;
      if (isHeading && name.equals("pPr")) {
        text.startLine(level);
      }
      super.endElement(uri, name, qualifiedName);
      if (isHeading && name.equals("p")) {
        level = Line.TEXT;
        text.startLine(level);
      } else if (name.equals("txbxContent")) {
        text.startLine(level);
      }
      depth -= NESTING.matcher(name).matches() ? 1 : 0;
    }
  }
}
