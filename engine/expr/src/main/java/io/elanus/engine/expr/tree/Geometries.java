package io.elanus.engine.expr.tree;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.WellKnownText;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.locationtech.jts.geom.Envelope;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.GeometryFactory;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKBConstants;
import org.locationtech.jts.io.WKBReader;
import org.locationtech.jts.io.WKTReader;

/// Decodes geometries from OGC well-known text (WKT) and well-known binary (WKB).
///
/// Thread-safe.
public final class Geometries {
  private static final GeometryFactory FACTORY = new GeometryFactory();
  private static final int Z_AND_M_FLAGS = 0xC0000000;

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

  /// Returns the bounding box of a stored geometry without decoding it, which would take many times
  /// its size. Geometries are stored as extended WKB without an SRID.
  public static Envelope boundsOf(MemorySegment wkb) {
    ByteBuffer in = wkb.asByteBuffer();
    Envelope bounds = new Envelope();
    while (in.hasRemaining()) {
      in.order(in.get() == WKBConstants.wkbNDR ? ByteOrder.LITTLE_ENDIAN : ByteOrder.BIG_ENDIAN);
      int type = in.getInt();
      int kind = type & 0xff;
      int pointBytes = Double.BYTES * (2 + Integer.bitCount(type & Z_AND_M_FLAGS));
      if (kind > WKBConstants.wkbPolygon) {
        in.getInt(); // The size of a collection, whose members follow.
        continue;
      }
      for (int rings = kind == WKBConstants.wkbPolygon ? in.getInt() : 1; rings > 0; rings--) {
        for (int points = kind == WKBConstants.wkbPoint ? 1 : in.getInt(); points > 0; points--) {
          double x = in.getDouble(in.position());
          double y = in.getDouble(in.position() + Double.BYTES);
          in.position(in.position() + pointBytes);
          if (!Double.isNaN(x) && !Double.isNaN(y)) { // An empty point is stored as NaN.
            bounds.expandToInclude(x, y);
          }
        }
      }
    }
    return bounds;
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
