package io.elanus.engine.expr;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.eval.FilterCompiler;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.rewrite.FilterRewriter;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.Geometries;
import io.elanus.engine.expr.tree.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.locationtech.jts.io.WKBWriter;

/// An in-memory table to run filters on. Values are Java objects; JSON and geometries are strings.
public final class TestTable {
  private final List<FieldSchema> fields = new ArrayList<>();
  private final List<@Nullable Object[]> rows = new ArrayList<>();

  public TestTable key(String name, DataType type) {
    return add(name, type, FieldSchema.Flags.PRIMARY_KEY);
  }

  public TestTable field(String name, DataType type) {
    return add(name, type, FieldSchema.Flags.NONE);
  }

  public TestTable nullable(String name, DataType type) {
    return add(name, type, FieldSchema.Flags.NULLABLE);
  }

  public TestTable dynamic() {
    return add(CollectionSchema.DYNAMIC_FIELD, DataType.JSON, FieldSchema.Flags.DYNAMIC);
  }

  public TestTable array(String name, DataType element) {
    fields.add(
        new FieldSchema(
            nextId(),
            name,
            "",
            DataType.ARRAY,
            element,
            FieldSchema.Flags.NONE,
            Map.of(),
            /* defaultValue= */ null));
    return this;
  }

  public TestTable textMatchField(String name) {
    fields.add(
        FieldSchema.of(nextId().value(), name, DataType.VARCHAR)
            .withTypeParams(Map.of("enable_match", "true", "max_length", "100")));
    return this;
  }

  private FieldId nextId() {
    return new FieldId(CollectionSchema.FIRST_USER_FIELD_ID + fields.size());
  }

  private TestTable add(String name, DataType type, FieldSchema.Flags flags) {
    fields.add(FieldSchema.of(nextId().value(), name, type).withFlags(flags));
    return this;
  }

  /// Adds a nullable field that has no column, as after a schema change.
  public TestTable addedField(
      String name, DataType type, FieldSchema.@Nullable DefaultValue value) {
    fields.add(
        new FieldSchema(
            nextId(),
            name,
            "",
            type,
            /* elementType= */ null,
            FieldSchema.Flags.NULLABLE,
            Map.of(),
            value));
    return this;
  }

  /// Adds a row with values in field order. Trailing fields without a value get no column.
  public TestTable row(@Nullable Object... values) {
    rows.add(values);
    return this;
  }

  /// Returns the schema. Struct arrays are derived from field names of the form `struct[member]`.
  public CollectionSchema schema() {
    boolean dynamic = fields.stream().anyMatch(FieldSchema::isDynamic);
    List<StructSchema> structs =
        fields.stream()
            .filter(field -> field.name().endsWith("]"))
            .map(field -> field.name().substring(0, field.name().indexOf('[')))
            .distinct()
            .map(name -> new StructSchema(new FieldId(1000), name, "", Map.of()))
            .toList();
    return new CollectionSchema("t", "", dynamic, /* version= */ 0, fields, structs);
  }

  public List<@Nullable Object[]> rows() {
    return rows;
  }

  public ColumnBatch batch() {
    Map<FieldId, Column> columns = new TreeMap<>();
    int width = rows.isEmpty() ? 0 : rows.get(0).length;
    for (int f = 0; f < width; f++) {
      FieldSchema field = fields.get(f);
      ColumnBuilder builder = new ColumnBuilder(field.type(), /* dim= */ 0, rows.size());
      for (@Nullable Object[] row : rows) {
        put(builder, field, row[f]);
      }
      columns.put(field.id(), builder.build());
    }
    return new ColumnBatch(rows.size(), columns);
  }

  /// Encodes an array of numbers, booleans or strings.
  public static byte[] array(DataType element, List<?> values) {
    ArrayRows.Writer writer = new ArrayRows.Writer(element);
    for (Object value : values) {
      switch (value) {
        case Boolean b -> writer.addBool(b);
        case String s -> writer.addString(s);
        case Number n when element.isFloating() -> writer.addReal(n.doubleValue());
        default -> writer.addInteger(((Number) value).longValue());
      }
    }
    return writer.finish();
  }

  private static void put(ColumnBuilder builder, FieldSchema field, @Nullable Object value) {
    if (value == null) {
      builder.addNull();
      return;
    }
    switch (field.type()) {
      case BOOL -> builder.addBool((Boolean) value);
      case INT8, INT16, INT32, INT64, TIMESTAMPTZ ->
          builder.addInteger(((Number) value).longValue());
      case FLOAT -> builder.addFloat(((Number) value).floatValue());
      case DOUBLE -> builder.addDouble(((Number) value).doubleValue());
      case ARRAY ->
          builder.addBytes(
              value instanceof List<?> list ? array(field.arrayElement(), list) : (byte[]) value);
      case GEOMETRY -> builder.addBytes(new WKBWriter().write(Geometries.readWkt((String) value)));
      default -> builder.addString((String) value);
    }
  }

  public Expr parse(String filter) {
    return FilterExpressions.parseForQuery(filter, schema(), Map.of());
  }

  public Expr parse(String filter, Map<String, Value> templates) {
    return FilterExpressions.parseForQuery(filter, schema(), templates);
  }

  /// Returns the first column of the matching rows.
  public List<Object> select(String filter) {
    return select(parse(filter));
  }

  public List<Object> select(String filter, Map<String, Value> templates) {
    return select(parse(filter, templates));
  }

  public List<Object> select(Expr expr) {
    CompiledFilter predicate = FilterCompiler.compile(FilterRewriter.rewrite(expr));
    long[] bits = predicate.evaluate(ColumnSource.of(batch()));
    predicate.sample(bits);
    List<Object> ids = new ArrayList<>();
    for (int i = 0; i < rows.size(); i++) {
      if ((bits[i >> 6] >>> (i & 63) & 1) != 0) {
        ids.add(rows.get(i)[0]);
      }
    }
    return ids;
  }
}
