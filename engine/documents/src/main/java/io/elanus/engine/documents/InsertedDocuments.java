package io.elanus.engine.documents;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.apache.tika.exception.TikaException;
import org.apache.tika.exception.ZeroByteFileException;
import org.apache.tika.extractor.EmbeddedDocumentExtractor;
import org.apache.tika.io.TikaInputStream;
import org.apache.tika.metadata.Metadata;
import org.apache.tika.metadata.TikaCoreProperties;
import org.apache.tika.metadata.TikaCoreProperties.EmbeddedResourceType;
import org.apache.tika.mime.MediaType;
import org.apache.tika.parser.AutoDetectParser;
import org.apache.tika.parser.ErrorParser;
import org.apache.tika.parser.ParseContext;
import org.apache.tika.parser.Parser;
import org.apache.tika.parser.html.JSoupParser;
import org.apache.tika.parser.microsoft.ooxml.OOXMLParser;
import org.apache.tika.parser.microsoft.rtf.RTFParser;
import org.apache.tika.parser.txt.TXTParser;
import org.apache.tika.sax.BodyContentHandler;
import org.apache.tika.sax.EmbeddedContentHandler;
import org.xml.sax.ContentHandler;
import org.xml.sax.SAXException;

/// Reads the documents that a `.docx` file inserts into its body (`altChunk`), and skips images and
/// attachments. Report generators write such files, and leave the conversion to Word.
///
/// Not thread-safe.
final class InsertedDocuments implements EmbeddedDocumentExtractor {
  private static final Parser PARSER = newParser();

  private final ExtractedText text;

  InsertedDocuments(ExtractedText text) {
    this.text = text;
  }

  private static Parser newParser() {
    AutoDetectParser parser =
        new AutoDetectParser(
            new JSoupParser(), new RTFParser(), new OOXMLParser(), new TXTParser());
    // A web archive is encoded, but would count as plain text.
    Map<MediaType, Parser> parsers = new HashMap<>(parser.getParsers());
    parsers.put(MediaType.parse("message/rfc822"), ErrorParser.INSTANCE);
    parsers.put(MediaType.parse("multipart/related"), ErrorParser.INSTANCE);
    parser.setParsers(parsers);
    parser.setFallback(ErrorParser.INSTANCE);
    return parser;
  }

  @Override
  public boolean shouldParseEmbedded(Metadata metadata, ParseContext context) {
    return EmbeddedResourceType.ALTERNATE_FORMAT_CHUNK
        .name()
        .equals(metadata.get(TikaCoreProperties.EMBEDDED_RESOURCE_TYPE));
  }

  @Override
  public void parseEmbedded(
      TikaInputStream content,
      ContentHandler handler,
      Metadata metadata,
      ParseContext context,
      boolean outputHtml)
      throws SAXException {
    if (!shouldParseEmbedded(metadata, context)) {
      return;
    }
    // Tika reads these documents after the whole body.
    String id = String.valueOf(metadata.get(TikaCoreProperties.EMBEDDED_RELATIONSHIP_ID));
    int first = text.countLines();
    try {
      PARSER.parse(
          content, new EmbeddedContentHandler(new BodyContentHandler(handler)), metadata, context);
      text.moveToInsertion(id, first);
    } catch (ZeroByteFileException _) {
      // An empty field of a report.
    } catch (IOException | TikaException _) {
      // Tika ignores other exceptions, and the user would be shown a cause instead of the advice.
      throw new SAXException(
          "a part of its text is in a format that only Word converts; save it again in Word");
    }
  }
}
