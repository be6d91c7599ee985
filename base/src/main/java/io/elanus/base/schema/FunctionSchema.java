package io.elanus.base.schema;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// The definition of a function that computes fields of a row from its other fields.
///
/// @param id assigned by the coordinator
/// @param name unique within the collection
/// @param description free text supplied by the user
/// @param type the kind of computation
/// @param inputs the names of the input fields
/// @param outputs the names of the computed fields
/// @param params the client's unparsed parameters
/// @param since the first schema version whose stored rows contain the outputs
public record FunctionSchema(
    long id,
    String name,
    String description,
    FunctionType type,
    List<String> inputs,
    List<String> outputs,
    Map<String, String> params,
    int since) {
  public FunctionSchema {
    inputs = List.copyOf(inputs);
    outputs = List.copyOf(outputs);
    params = Collections.unmodifiableMap(new TreeMap<>(params));
  }

  /// Creates a function whose outputs are stored in every row.
  public FunctionSchema(
      long id,
      String name,
      String description,
      FunctionType type,
      List<String> inputs,
      List<String> outputs,
      Map<String, String> params) {
    this(id, name, description, type, inputs, outputs, params, 0);
  }

  public FunctionSchema withId(long newId) {
    return new FunctionSchema(newId, name, description, type, inputs, outputs, params, since);
  }

  /// Returns a copy whose outputs are stored from this schema version on.
  public FunctionSchema since(int version) {
    return new FunctionSchema(id, name, description, type, inputs, outputs, params, version);
  }

  /// Returns whether this is an embedding function that the rows of a schema version may have no
  /// output of (rule C-12).
  public boolean needsBackfillOf(int schemaVersion) {
    return type == FunctionType.TEXT_EMBEDDING && since > schemaVersion;
  }
}
