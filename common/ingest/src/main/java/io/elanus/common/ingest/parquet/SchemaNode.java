package io.elanus.common.ingest.parquet;

import io.elanus.base.memory.Workspace;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A node of a Parquet schema: a leaf column, a list or a struct.
///
/// Immutable.
public final class SchemaNode {
  /// Ordinals match the format's FieldRepetitionType.
  private enum Repetition {
    REQUIRED,
    OPTIONAL,
    REPEATED
  }

  // Field ids of SchemaElement.
  private static final int TYPE = 1;
  private static final int REPETITION = 3;
  private static final int NAME = 4;
  private static final int NUM_CHILDREN = 5;

  /// The id of LIST in both ConvertedType and LogicalType.
  private static final int LIST = 3;

  // The ids of LogicalType, and that of MAP in ConvertedType.
  private static final int MAP = 2;
  private static final int VARIANT = 16;
  private static final int CONVERTED_MAP = 1;

  private static final int MAX_DEPTH = 100;

  /// The estimated heap size of a node without its name.
  private static final int NODE_BYTES = 256;

  private final String name;
  private final boolean repeated;
  private final boolean annotatedList;
  private final boolean wrapper;
  private final @Nullable LeafType type;
  private final List<SchemaNode> children;

  /// Whether the only child is a list of keys and values.
  final boolean isMap;

  /// Whether the children are the binary encoding of another value.
  final boolean isVariant;

  /// An entry with a lower definition level has no value for this node.
  final int definitionLevel;

  /// An entry with this repetition level starts another element of this node, if it is repeated.
  final int repetitionLevel;

  /// The leaves below this node are the column chunks `[firstLeaf, endLeaf)` of a row group.
  final int firstLeaf;

  final int endLeaf;

  /// Reads the tree from the depth-first list of its elements.
  static SchemaNode root(Iterator<ThriftStruct> elements, Workspace workspace) {
    return new SchemaNode(
        elements, /* parent= */ null, /* firstLeaf= */ 0, /* depth= */ 0, workspace);
  }

  private SchemaNode(
      Iterator<ThriftStruct> elements,
      @Nullable SchemaNode parent,
      int firstLeaf,
      int depth,
      Workspace workspace) {
    ParquetException.check(elements.hasNext(), "the schema is truncated");
    ParquetException.check(depth <= MAX_DEPTH, "the schema is nested too deeply");
    ThriftStruct element = elements.next();
    // Per byte of the name: 1 for its copy, and up to 2 each for the decoding buffer and the
    // string.
    workspace.reserveHeap(NODE_BYTES + 5 * element.binary(NAME).byteSize());
    name = new String(element.binary(NAME).toArray(ValueLayout.JAVA_BYTE), StandardCharsets.UTF_8);
    Repetition repetition =
        parent == null
            ? Repetition.REQUIRED
            : element.enumValue(REPETITION, Repetition.values(), "repetition");
    repeated = repetition == Repetition.REPEATED;
    definitionLevel =
        parent == null ? 0 : parent.definitionLevel + (repetition == Repetition.REQUIRED ? 0 : 1);
    repetitionLevel = parent == null ? 0 : parent.repetitionLevel + (repeated ? 1 : 0);
    int count = element.has(NUM_CHILDREN) ? element.nonNegativeInt(NUM_CHILDREN) : 0;
    type = count == 0 && element.has(TYPE) ? LeafType.of(element) : null;
    annotatedList = count == 1 && isAnnotated(element, LIST, LIST);
    isVariant = isAnnotated(element, VARIANT, /* converted= */ -1);
    this.firstLeaf = firstLeaf;
    List<SchemaNode> nodes = new ArrayList<>();
    int nextLeaf = type == null ? firstLeaf : firstLeaf + 1;
    for (int i = 0; i < count; i++) {
      nodes.add(new SchemaNode(elements, this, nextLeaf, depth + 1, workspace));
      nextLeaf = nodes.getLast().endLeaf;
    }
    endLeaf = nextLeaf;
    children = List.copyOf(nodes);
    isMap =
        count == 1
            && isAnnotated(element, MAP, CONVERTED_MAP)
            && nodes.getFirst().repeated
            && nodes.getFirst().children.size() == 2;
    // A standard list has three levels, of which the repeated middle one only wraps the element. In
    // the legacy layouts excluded here, the repeated node is itself the element.
    boolean middleOfList =
        parent != null
            && parent.annotatedList
            && count == 1
            && !nodes.getFirst().repeated
            && !name.equals("array")
            && !name.equals(parent.name + "_tuple");
    wrapper = annotatedList || middleOfList;
  }

  private static boolean isAnnotated(ThriftStruct element, int logical, int converted) {
    return element.has(LeafType.LOGICAL_TYPE)
        ? element.struct(LeafType.LOGICAL_TYPE).unionId() == logical
        : element.has(LeafType.CONVERTED_TYPE)
            && element.nonNegativeInt(LeafType.CONVERTED_TYPE) == converted;
  }

  public String name() {
    return name;
  }

  /// Returns the type of the values, or null if this is not a leaf.
  public @Nullable LeafType type() {
    return type;
  }

  /// Returns whether this is a list in any of the standard and legacy layouts.
  public boolean isList() {
    return annotatedList || repeated;
  }

  boolean isRepeated() {
    return repeated;
  }

  /// Returns whether this group only encodes a list, so that its value is that of its one child.
  boolean isWrapper() {
    return wrapper;
  }

  /// Returns whether each element of this repeated node is a single value of one leaf column.
  boolean hasLeafElements() {
    return type != null
        || (wrapper && children.getFirst().type != null && !children.getFirst().repeated);
  }

  List<SchemaNode> children() {
    return children;
  }
}
