package io.elanus.engine.expr.tree;

import io.elanus.base.schema.WellKnownText;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKTReader;

/// Shapes of filters, in well-known text.
///
/// Thread-safe: stateless.
public final class Geometries {
  private Geometries() {}

  /// Throws [IllegalArgumentException] when the text is none, is nested too deep, or can't be: a
  /// line of one point, a ring that is open.
  public static Geometry read(String wkt) {
    WellKnownText.checkDepth(wkt);
    try {
      return new WKTReader().read(wkt);
    } catch (ParseException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }
}
