package io.elanus.engine.documents;

import java.util.Set;
import org.xml.sax.Attributes;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.XMLFilterImpl;

/// Marks the notes, comments and text boxes of an `.odt` file. It also hides deleted text and the
/// numbers of notes, which Tika would take for a part of the surrounding text.
///
/// Not thread-safe.
final class OpenDocumentAsides extends XMLFilterImpl {
  private static final Set<String> ASIDES = Set.of("note", "annotation", "text-box");
  private static final Set<String> HIDDEN = Set.of("tracked-changes", "note-citation");

  private final ExtractedText text;
  private int hiddenDepth;

  OpenDocumentAsides(ExtractedText text) {
    this.text = text;
  }

  @Override
  public void startElement(String uri, String name, String qualifiedName, Attributes attributes)
      throws SAXException {
    if (hiddenDepth > 0 || HIDDEN.contains(name)) {
      hiddenDepth++;
      return;
    }
    if (ASIDES.contains(name)) {
      text.startAside();
    }
    super.startElement(uri, name, qualifiedName, attributes);
  }

  @Override
  public void endElement(String uri, String name, String qualifiedName) throws SAXException {
    if (hiddenDepth > 0) {
      hiddenDepth--;
      return;
    }
    super.endElement(uri, name, qualifiedName);
    if (ASIDES.contains(name)) {
      text.endAside();
    }
  }

  @Override
  public void characters(char[] characters, int start, int length) throws SAXException {
    if (hiddenDepth == 0) {
      super.characters(characters, start, length);
    }
  }
}
