package io.elanus.engine.documents;

import java.io.IOException;
import java.io.Reader;
import java.util.Locale;
import org.apache.tika.detect.AutoDetectReader;
import org.apache.tika.exception.TikaException;
import org.apache.tika.io.TikaInputStream;
import org.apache.tika.metadata.Metadata;
import org.apache.tika.parser.ParseContext;
import org.apache.tika.parser.html.DefaultHtmlMapper;
import org.apache.tika.parser.html.HtmlMapper;
import org.apache.tika.parser.html.JSoupParser;
import org.jsoup.nodes.Document;
import org.jsoup.nodes.Element;
import org.xml.sax.ContentHandler;
import org.xml.sax.SAXException;

/// Parses the HTML within a `.docx` file by the rules of [HtmlText], and reports it as Tika's
/// events.
final class InsertedHtmlParser extends JSoupParser {
  private static final long serialVersionUID = 1;
  private static final HtmlMapper MAPPER = DefaultHtmlMapper.INSTANCE;

  @Override
  public void parse(
      TikaInputStream content, ContentHandler handler, Metadata metadata, ParseContext context)
      throws IOException, SAXException, TikaException {
    // The caller closes the content.
    Reader html = new AutoDetectReader(content, metadata, getEncodingDetector(context));
    Document page = HtmlText.newParser().parseInput(html, /* baseUri= */ "");
    for (Element element : page.body().select("body *")) {
      // Tika drops the tags of blocks such as `div` and `section`, which would join their words.
      String name = element.normalName().toUpperCase(Locale.ROOT);
      if (HtmlText.separates(element)
          && MAPPER.mapSafeElement(name) == null
          && !MAPPER.isDiscardElement(name)) {
        element.prependText("\n").appendText("\n");
      }
    }
    page.outputSettings().prettyPrint(false);
    parseString(page.outerHtml(), handler, metadata, context);
  }
}
