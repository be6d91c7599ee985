package io.elanus.engine.documents;

import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.xml.parsers.SAXParser;
import org.apache.pdfbox.Loader;
import org.apache.pdfbox.pdmodel.PDDocument;
import org.apache.tika.exception.TikaException;
import org.apache.tika.extractor.DocumentSelector;
import org.apache.tika.io.TikaInputStream;
import org.apache.tika.metadata.Metadata;
import org.apache.tika.metadata.TikaCoreProperties;
import org.apache.tika.metadata.TikaCoreProperties.EmbeddedResourceType;
import org.apache.tika.parser.AutoDetectParser;
import org.apache.tika.parser.ParseContext;
import org.apache.tika.parser.Parser;
import org.apache.tika.parser.epub.EpubParser;
import org.apache.tika.parser.html.JSoupParser;
import org.apache.tika.parser.microsoft.OfficeParser;
import org.apache.tika.parser.microsoft.ooxml.OOXMLParser;
import org.apache.tika.parser.microsoft.rtf.RTFParser;
import org.apache.tika.parser.odf.OpenDocumentParser;
import org.apache.tika.parser.pdf.PDFParser;
import org.apache.tika.parser.pdf.PDFParserConfig;
import org.apache.tika.parser.txt.TXTParser;
import org.apache.tika.sax.BodyContentHandler;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.XMLFilterImpl;

/// Extracts the text of one file after another with Apache Tika. It runs in a process of its own,
/// because a parser can be neither interrupted nor limited in its memory.
///
/// A request is a path and the encoding of HTML, as `DataOutput.writeUTF` writes them. The response
/// is a boolean for success, and the length and the UTF-8 bytes of the [ExtractedText], the
/// [HtmlText] or the error.
public final class DocumentWorker {
  /// The status of `timeout(1)`.
  private static final int TIMED_OUT = 124;

  /// Deleted text and the numbers of notes are no part of the text around them.
  private static final Set<String> HIDDEN_IN_ODT = Set.of("tracked-changes", "note-citation");

  private DocumentWorker() {}

  /// Serves standard input until it ends. The only argument is the time limit per file in seconds.
  public static void main(String[] args) throws IOException {
    DataInputStream in = new DataInputStream(System.in);
    DataOutputStream out = new DataOutputStream(new BufferedOutputStream(System.out));
    System.setOut(System.err); // Some parsers print warnings.
    Parser parser = newParser();
    while (true) {
      String file = in.readUTF();
      String encoding = in.readUTF();
      CompletableFuture<Void> done = new CompletableFuture<>();
      done.orTimeout(Long.parseLong(args[0]), TimeUnit.SECONDS)
          .exceptionally(_ -> {
            Runtime.getRuntime().halt(TIMED_OUT);
            return null;
          });
      String response;
      try {
        response = extract(parser, Path.of(file), encoding);
        out.writeBoolean(true);
      } catch (Exception | StackOverflowError | AssertionError | LinkageError e) {
        response = reasonOf(e);
        out.writeBoolean(false);
      }
      done.complete(null);
      byte[] bytes = response.getBytes(StandardCharsets.UTF_8);
      out.writeInt(bytes.length);
      out.write(bytes);
      out.flush();
    }
  }

  private static String reasonOf(Throwable failure) {
    return failure.getCause() != null
        ? reasonOf(failure.getCause())
        : Objects.requireNonNullElse(failure.getMessage(), failure.toString());
  }

  static String extract(Parser parser, Path file, String htmlEncoding)
      throws IOException, SAXException, TikaException {
    if (file.toString().matches("(?is).*\\.x?html?")) {
      return HtmlText.read(file, htmlEncoding);
    }
    Metadata metadata = new Metadata();
    metadata.set(TikaCoreProperties.RESOURCE_NAME_KEY, String.valueOf(file.getFileName()));
    ExtractedText text = new ExtractedText();
    if (OpenDocumentPages.canRead(file)) {
      OpenDocumentPages.read(file, text);
      return text.finish();
    } else if (Workbooks.canRead(file)) {
      Workbooks.read(file, text);
      return text.finish();
    }
    ParseContext context = new ParseContext();
    // Report generators insert HTML into the body of a Word file. Attachments are not read.
    context.set(
        DocumentSelector.class,
        part ->
            EmbeddedResourceType.ALTERNATE_FORMAT_CHUNK
                .name()
                .equals(part.get(TikaCoreProperties.EMBEDDED_RESOURCE_TYPE)));
    context.set(
        Parser.class,
        new AutoDetectParser(
            new JSoupParser(), new RTFParser(), new OOXMLParser(), new TXTParser()));
    exposeStructure(file, context, text);
    try (TikaInputStream content = TikaInputStream.get(file)) {
      parser.parse(content, new BodyContentHandler(text), metadata, context);
    }
    String type = String.valueOf(metadata.get("Content-Type"));
    if (type.equals("application/pdf")) {
      try (PDDocument document = Loader.loadPDF(file.toFile())) {
        Margins.mark(text.pages());
        PdfOutline.addHeadings(document, text.pages());
      }
      BrokenWords.join(text.pages());
    } else if (type.matches(".*(powerpoint|presentationml).*")) {
      Slides.addTitles(file, text.pages());
    } else if (type.matches(".*(excel|spreadsheet).*")) {
      // Its hidden sheets would be read.
      throw new IOException(
          "it is a workbook under another name or in an old format; save it as .xlsx");
    }
    return text.finish();
  }

  /// Makes the parser of `file` report what its events omit by default.
  private static void exposeStructure(Path file, ParseContext context, ExtractedText text) {
    if (file.toString().matches("(?is).*\\.do[ct][xm]")) {
      context.set(
          SAXParser.class,
          new FilteringParser(WordHeadings.HIDDEN, new WordHeadings(text)::newFilter));
    } else if (file.toString().matches("(?is).*\\.o[dt]t")) {
      context.set(SAXParser.class, new FilteringParser(HIDDEN_IN_ODT, XMLFilterImpl::new));
    }
  }

  static Parser newParser() {
    PDFParserConfig config = new PDFParserConfig();
    // Tika would append the outline to the last page.
    config.setExtractBookmarksText(false);
    // The default of 0.3 misses the narrowest spaces of justified text.
    config.setAverageCharTolerance(0.25f);
    // Tika's default parsers include some that run other programs.
    return new AutoDetectParser(
        new PDFParser(config),
        new OOXMLParser(),
        new OfficeParser(),
        new RTFParser(),
        new OpenDocumentParser(),
        new EpubParser());
  }
}
