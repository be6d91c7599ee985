package io.elanus.engine.documents;

import java.util.Set;
import java.util.function.Supplier;
import javax.xml.parsers.SAXParser;
import org.apache.tika.exception.TikaException;
import org.apache.tika.utils.XMLReaderUtils;
import org.xml.sax.Attributes;
import org.xml.sax.SAXException;
import org.xml.sax.SAXNotRecognizedException;
import org.xml.sax.XMLReader;
import org.xml.sax.helpers.XMLFilterImpl;
import org.xml.sax.helpers.XMLReaderAdapter;

/// Passes each XML part of a file through a filter before Tika gets it. The filter sees the
/// structure that Tika's events omit, at the time when Tika writes the corresponding text.
final class FilteringParser extends SAXParser {
  private final Set<String> hidden;
  private final Supplier<XMLFilterImpl> filters;

  /// Creates a parser that omits the elements with the local names in `hidden`, and their content.
  FilteringParser(Set<String> hidden, Supplier<XMLFilterImpl> filters) {
    this.hidden = hidden;
    this.filters = filters;
  }

  /// Returns a new reader each time, because Tika parses a footnote in the middle of the body.
  @Override
  public XMLReader getXMLReader() throws SAXException {
    try {
      XMLFilterImpl filter = filters.get();
      filter.setParent(new HidingFilter(XMLReaderUtils.getXMLReader()));
      return filter;
    } catch (TikaException e) {
      throw new SAXException(e);
    }
  }

  @Override
  @SuppressWarnings("deprecation") // SAXParser requires this method of SAX 1.
  public org.xml.sax.Parser getParser() throws SAXException {
    return new XMLReaderAdapter(getXMLReader());
  }

  @Override
  public boolean isNamespaceAware() {
    return true;
  }

  @Override
  public boolean isValidating() {
    return false;
  }

  @Override
  public void setProperty(String name, Object value) throws SAXNotRecognizedException {
    throw new SAXNotRecognizedException(name);
  }

  @Override
  public Object getProperty(String name) throws SAXNotRecognizedException {
    throw new SAXNotRecognizedException(name);
  }

  private final class HidingFilter extends XMLFilterImpl {
    private int hiddenDepth;

    HidingFilter(XMLReader parent) {
      super(parent);
    }

    @Override
    public void startElement(String uri, String name, String qualifiedName, Attributes attributes)
        throws SAXException {
      if (hiddenDepth > 0 || hidden.contains(name)) {
        hiddenDepth++;
      } else {
        super.startElement(uri, name, qualifiedName, attributes);
      }
    }

    @Override
    public void endElement(String uri, String name, String qualifiedName) throws SAXException {
      if (hiddenDepth > 0) {
        hiddenDepth--;
      } else {
        super.endElement(uri, name, qualifiedName);
      }
    }

    @Override
    public void characters(char[] characters, int start, int length) throws SAXException {
      if (hiddenDepth == 0) {
        super.characters(characters, start, length);
      }
    }
  }
}
