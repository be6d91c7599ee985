package io.elanus.engine.documents;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.poi.hslf.usermodel.HSLFSlide;
import org.apache.poi.hslf.usermodel.HSLFSlideShow;
import org.apache.poi.openxml4j.exceptions.InvalidFormatException;
import org.apache.poi.openxml4j.opc.OPCPackage;
import org.apache.poi.openxml4j.opc.PackageAccess;
import org.apache.poi.openxml4j.opc.PackagePart;
import org.apache.poi.openxml4j.opc.PackageRelationship;
import org.apache.poi.openxml4j.opc.PackageRelationshipCollection;
import org.apache.poi.openxml4j.opc.PackageRelationshipTypes;
import org.apache.poi.poifs.filesystem.FileMagic;
import org.apache.poi.poifs.filesystem.POIFSFileSystem;
import org.jsoup.Jsoup;
import org.jsoup.nodes.Element;
import org.jsoup.parser.Parser;

/// Marks the titles of the slides of a PowerPoint file, which Tika does not tell from other text.
final class Slides {
  private static final String RELATIONSHIPS =
      "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

  private Slides() {}

  static void addTitles(Path file, List<List<Line>> slides) {
    try {
      if (FileMagic.valueOf(file.toFile()) == FileMagic.OLE2) {
        addTitlesOfPpt(file, slides);
      } else {
        addTitlesOfPptx(file, slides);
      }
    } catch (IOException | InvalidFormatException | RuntimeException e) {
      // Tika recovers the text of a damaged file, which is worth more than its titles.
      slides.stream()
          .filter(slide -> slide.isEmpty() || slide.getFirst().kind == Line.TEXT)
          .forEach(slide -> setTitle(slide, ""));
    }
  }

  /// Moves the lines of `title`, which is empty if the slide has none, into a heading at its top.
  static void setTitle(List<Line> slide, String title) {
    for (String part : title.split("\\v", -1)) {
      String key = Line.keyOf(part);
      slide.stream()
          .filter(line -> !key.isEmpty() && Line.keyOf(line.text).equals(key))
          .findFirst()
          .ifPresent(slide::remove);
    }
    slide.addFirst(new Line(1, title));
  }

  private static void addTitlesOfPpt(Path file, List<List<Line>> slides) throws IOException {
    try (POIFSFileSystem container = new POIFSFileSystem(file.toFile(), /* readOnly= */ true);
        HSLFSlideShow show = new HSLFSlideShow(container)) {
      for (int i = 0; i < slides.size(); i++) {
        HSLFSlide slide = show.getSlides().get(i);
        setTitle(slides.get(i), slide.getTitle() == null ? "" : slide.getTitle());
      }
    }
  }

  /// Tika returns the slides of the show in their order, and then those that it does not list.
  private static void addTitlesOfPptx(Path file, List<List<Line>> slides)
      throws IOException, InvalidFormatException {
    try (OPCPackage archive = OPCPackage.open(file.toFile(), PackageAccess.READ)) {
      PackagePart show =
          archive.getPartsByRelationshipType(PackageRelationshipTypes.CORE_DOCUMENT).getFirst();
      Set<String> ids = new LinkedHashSet<>();
      rootOf(show).select("*|sldId").stream()
          .flatMap(entry -> entry.attributes().asList().stream())
          .filter(attribute -> attribute.getKey().endsWith(":id"))
          .forEach(id -> ids.add(id.getValue()));
      PackageRelationshipCollection links = show.getRelationshipsByType(RELATIONSHIPS + "/slide");
      links.forEach(link -> ids.add(link.getId()));
      Iterator<List<Line>> next = slides.iterator();
      for (String id : ids) {
        PackageRelationship link = links.getRelationshipByID(id);
        if (link != null) {
          setTitle(next.next(), titleOf(rootOf(show.getRelatedPart(link))));
        }
      }
    }
  }

  private static String titleOf(Element slide) {
    return slide.select("*|sp:has(*|ph[type~=^(title|ctrTitle)$])").stream()
        .limit(1)
        .flatMap(shape -> shape.select("*|t, *|p, *|br").stream())
        .map(part -> part.is("*|t") ? part.wholeText() : "\n")
        .collect(Collectors.joining());
  }

  private static Element rootOf(PackagePart part) throws IOException {
    try (InputStream in = part.getInputStream()) {
      return Jsoup.parse(in, /* charsetName= */ null, /* baseUri= */ "", Parser.xmlParser());
    }
  }
}
