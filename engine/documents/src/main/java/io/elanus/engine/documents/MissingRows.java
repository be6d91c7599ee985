package io.elanus.engine.documents;

import org.xml.sax.Attributes;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.XMLFilterImpl;

/// Marks where a sheet of an `.xlsx` file skips rows. Tika can only write each of them, and would
/// take a small file with a formatted cell in its last row for a zip bomb.
///
/// Not thread-safe.
final class MissingRows extends XMLFilterImpl {
  private final ExtractedText text;
  private long lastRow;

  MissingRows(ExtractedText text) {
    this.text = text;
  }

  @Override
  public void startElement(String uri, String name, String qualifiedName, Attributes attributes)
      throws SAXException {
    if (name.equals("row")) {
      String number = String.valueOf(attributes.getValue("r"));
      long row = number.matches("\\d{1,9}") ? Long.parseLong(number) : lastRow + 1;
      if (row > lastRow + 1) {
        text.addEmptyRow();
      }
      lastRow = row;
    }
    super.startElement(uri, name, qualifiedName, attributes);
  }
}
