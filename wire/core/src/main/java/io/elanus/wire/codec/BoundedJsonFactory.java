package io.elanus.wire.codec;

import io.elanus.base.memory.Renewed;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/// The factory for mappers that read strings or byte arrays in which clients choose member names.
/// It [forgets][Renewed] the names that it has parsed.
///
/// Thread-safe.
public final class BoundedJsonFactory extends JsonFactory {
  private final transient Renewed<JsonFactory> parsers = new Renewed<>(JsonFactory::new);

  @Override
  public JsonParser createParser(ObjectReadContext context, byte[] json) {
    return createParser(context, json, 0, json.length);
  }

  @Override
  public JsonParser createParser(ObjectReadContext context, byte[] json, int offset, int length) {
    return parsers.forInput(length).createParser(context, json, offset, length);
  }

  @Override
  public JsonParser createParser(ObjectReadContext context, String json) {
    return parsers.forInput(json.length()).createParser(context, json);
  }
}
