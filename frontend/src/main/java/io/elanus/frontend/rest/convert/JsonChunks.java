package io.elanus.frontend.rest.convert;

import java.io.ByteArrayOutputStream;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.node.POJONode;

/// Serializes a JSON tree one chunk at a time. The elements of a [#lazyArray] are created only when
/// they are written, so a large result never exists as a whole in JSON form.
///
/// Not thread-safe; may be handed from one thread to another.
public final class JsonChunks implements Iterator<byte[]> {
  static final int CHUNK_BYTES = 64 * 1024;

  /// A node and its entry in its container.
  private static final int NODE_BYTES = 64;

  private record LazyArray(int size, IntFunction<? extends JsonNode> element) {}

  /// Writes the next member or element of an open container, or closes it if there is none.
  private interface Cursor {
    void advance();
  }

  private final ByteArrayOutputStream buffer = new ByteArrayOutputStream(512);
  private final JsonGenerator out = RestJson.JSON.createGenerator(buffer);

  /// The stack of unfinished arrays and objects, innermost first.
  private final ArrayDeque<Cursor> open = new ArrayDeque<>();

  /// Starts serializing `root`, which must not be modified until the last chunk is returned.
  public JsonChunks(ObjectNode root) {
    write(root);
  }

  /// Returns an array node that only this class can serialize.
  ///
  /// @param element creates the element at an index; called on the thread that requests the chunk
  public static JsonNode lazyArray(int size, IntFunction<? extends JsonNode> element) {
    return new POJONode(new LazyArray(size, element));
  }

  /// Estimates the heap that `root` and the buffers take while it is being serialized, without the
  /// sources of its lazy arrays.
  public static long retainedBytes(ObjectNode root) {
    return 2L * CHUNK_BYTES + treeBytes(root);
  }

  /// A string counts three times, because it is never split: the buffer grows to hold it.
  private static long treeBytes(JsonNode node) {
    long bytes = NODE_BYTES + (node.isString() ? 3L * node.stringValue().length() : 0);
    for (JsonNode child : node) {
      bytes += treeBytes(child);
    }
    return bytes;
  }

  @Override
  public boolean hasNext() {
    return !open.isEmpty();
  }

  @Override
  public byte[] next() {
    do {
      open.element().advance();
    } while (hasNext() && buffer.size() < CHUNK_BYTES);
    if (!hasNext()) {
      out.close();
    }
    byte[] chunk = buffer.toByteArray();
    buffer.reset();
    return chunk;
  }

  /// Writes a scalar, or only opens a container, whose contents [#next] then writes step by step.
  private void write(JsonNode node) {
    if (node instanceof POJONode pojo && pojo.getPojo() instanceof LazyArray lazy) {
      openArray(IntStream.range(0, lazy.size()).<JsonNode>mapToObj(lazy.element()).iterator());
    } else if (node.isArray()) {
      openArray(node.iterator());
    } else if (node.isObject()) {
      openObject(node.properties().iterator());
    } else if (node.isFloat()) {
      out.writeNumber(node.floatValue());
    } else if (node.isLong() || node.isInt()) {
      out.writeNumber(node.longValue());
    } else if (node.isString()) {
      out.writeString(node.stringValue());
    } else {
      out.writeTree(node);
    }
  }

  private void openArray(Iterator<JsonNode> elements) {
    out.writeStartArray();
    open.push(() -> {
      if (elements.hasNext()) {
        write(elements.next());
      } else {
        out.writeEndArray();
        open.pop();
      }
    });
  }

  private void openObject(Iterator<Map.Entry<String, JsonNode>> members) {
    out.writeStartObject();
    open.push(() -> {
      if (members.hasNext()) {
        Map.Entry<String, JsonNode> member = members.next();
        out.writeName(member.getKey());
        write(member.getValue());
      } else {
        out.writeEndObject();
        open.pop();
      }
    });
  }
}
