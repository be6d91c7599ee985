package io.elanus.engine.expr.tree;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.WellKnownText;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.GeometryFactory;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKBReader;
import org.locationtech.jts.io.WKTReader;

/// Shapes of filters, in well-known text.
///
/// Thread-safe: stateless.
public final class Geometries {
  private static final GeometryFactory FACTORY = new GeometryFactory();

  private Geometries() {}

  /// Throws [IllegalArgumentException] when the text is none, is nested too deep, or can't be: a
  /// line of one point, a ring that is open.
  public static Geometry readWkt(String wkt) {
    WellKnownText.checkDepth(wkt);
    try {
      return new WKTReader().read(wkt);
    } catch (ParseException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /// Decodes a stored geometry from well-known binary.
  ///
  /// @throws DbException `DATA_INTEGRITY` if the bytes are corrupt
  public static Geometry readWkb(byte[] bytes) {
    try {
      return new WKBReader(FACTORY).read(bytes);
    } catch (ParseException e) {
      throw DbException.described(ErrorCode.DATA_INTEGRITY, "stored geometry: " + e.getMessage())
          .causedBy(e);
    }
  }
}
