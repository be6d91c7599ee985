package io.elanus.engine.documents;

import java.util.Set;
import org.xml.sax.Attributes;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.XMLFilterImpl;

/// Marks the notes, comments, text boxes, shapes and alternative texts of an `.odt` file.
///
/// Not thread-safe.
final class OpenDocumentAsides extends XMLFilterImpl {
  /// Tika would take deleted text and the numbers of notes for a part of the surrounding text.
  static final Set<String> HIDDEN = Set.of("tracked-changes", "note-citation");

  private static final Set<String> ASIDES =
      Set.of("note", "annotation", "text-box", "custom-shape");

  /// The namespace of the title and the description of an image or a shape.
  private static final String SVG = "urn:oasis:names:tc:opendocument:xmlns:svg-compatible:1.0";

  private final ExtractedText text;

  OpenDocumentAsides(ExtractedText text) {
    this.text = text;
  }

  private static boolean isAside(String uri, String name) {
    return uri.equals(SVG) ? name.matches("title|desc") : ASIDES.contains(name);
  }

  @Override
  public void startElement(String uri, String name, String qualifiedName, Attributes attributes)
      throws SAXException {
    if (isAside(uri, name)) {
      text.startAside();
    }
    super.startElement(uri, name, qualifiedName, attributes);
  }

  @Override
  public void endElement(String uri, String name, String qualifiedName) throws SAXException {
    super.endElement(uri, name, qualifiedName);
    if (isAside(uri, name)) {
      text.endAside();
    }
  }
}
