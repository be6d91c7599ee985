package io.elanus.engine.expr.tree;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.WellKnownText;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.GeometryFactory;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKBReader;
import org.locationtech.jts.io.WKTReader;

/// Decodes geometries from OGC well-known text (WKT) and well-known binary (WKB).
///
/// Thread-safe.
public final class Geometries {
  private static final GeometryFactory FACTORY = new GeometryFactory();

  private Geometries() {}

  /// Parses well-known text.
  ///
  /// @throws IllegalArgumentException if it is malformed, nested too deeply, or degenerate, such as
  ///   a one-point line or an unclosed ring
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
      throw DbException.withMessageSuffix(
              ErrorCode.DATA_INTEGRITY, "stored geometry: " + e.getMessage())
          .causedBy(e);
    }
  }
}
