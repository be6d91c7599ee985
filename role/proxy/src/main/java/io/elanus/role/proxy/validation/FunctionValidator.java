package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.function.MinHashFunctionParams;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Validates the BM25, MinHash and TextEmbedding functions of a schema, in the same order as
/// Milvus.
public final class FunctionValidator {
  private FunctionValidator() {}

  /// Throws PARAMETER_INVALID or PARAMETER_MISSING for the first function with an invalid name,
  /// input, output or parameter.
  public static void check(CollectionSchema schema) {
    Set<String> names = new HashSet<>();
    Set<String> outputs = new HashSet<>();
    for (FunctionSchema function : schema.functions()) {
      checkDefinition(function);
      if (!names.add(function.name())) {
        throw DbException.invalid("duplicate function name: " + function.name());
      }
      checkInput(function, schema);
      for (String name : function.outputs()) {
        checkOutput(function, field(schema, name, "output"));
        if (!outputs.add(name)) {
          throw DbException.invalid(
              "duplicate function output field: function " + function.name() + ", field " + name);
        }
      }
    }
  }

  private static void checkDefinition(FunctionSchema function) {
    if (function.name().isEmpty()) {
      throw DbException.missing("function name cannot be empty");
    }
    checkNames(function, function.inputs(), "input");
    checkNames(function, function.outputs(), "output");
    Set<String> inputs = new HashSet<>(function.inputs());
    for (String output : function.outputs()) {
      if (inputs.contains(output)) {
        throw DbException.invalid(
            "a single field cannot be both input and output in the same function, function: "
                + function.name()
                + ", field: "
                + output);
      }
    }
    if (function.type() == FunctionType.MIN_HASH
        || function.type() == FunctionType.TEXT_EMBEDDING) {
      return;
    }
    if (function.type() != FunctionType.BM25) {
      throw DbException.invalid(
          function.type() == FunctionType.UNKNOWN
              ? "check function params with unknown function type"
              : "functions of type " + function.type().wireName() + " are not supported yet");
    }
    if (!function.params().isEmpty()) {
      throw DbException.invalid("BM25 function accepts no params");
    }
  }

  private static void checkNames(FunctionSchema function, List<String> fields, String side) {
    if (fields.isEmpty()) {
      throw DbException.missing(
          "function " + side + " field names cannot be empty, function: " + function.name());
    }
    Set<String> seen = new HashSet<>();
    for (String name : fields) {
      if (name.isEmpty()) {
        throw DbException.missing(
            "function "
                + side
                + " field name cannot be empty string, function: "
                + function.name());
      }
      if (!seen.add(name)) {
        throw DbException.invalid(
            "each function "
                + side
                + " field should be used exactly once in the same function, function: "
                + function.name()
                + ", "
                + side
                + " field: "
                + name);
      }
    }
  }

  private static FieldSchema field(CollectionSchema schema, String name, String side) {
    @Nullable FieldSchema field = schema.field(name);
    if (field == null) {
      throw DbException.invalid("function " + side + " field not found: " + name);
    }
    return field;
  }

  private static void checkInput(FunctionSchema function, CollectionSchema schema) {
    List<FieldSchema> inputs =
        function.inputs().stream().map(name -> field(schema, name, "input")).toList();
    FieldSchema input = inputs.getFirst();
    if (inputs.size() != 1 || !input.type().isString()) {
      throw DbException.invalid(
          function.type().wireName()
              + " function input field must be a VARCHAR/TEXT field, got "
              + inputs.size()
              + " field with type "
              + input.type().wireName());
    }
    if (function.type() == FunctionType.TEXT_EMBEDDING) {
      if (input.isNullable()) {
        throw DbException.invalid(
            "function input field cannot be nullable: function "
                + function.name()
                + ", field "
                + input.name());
      }
      return;
    }
    if (function.type() == FunctionType.MIN_HASH) {
      FieldAnalyzer.of(input); // Throws if the analyzer parameters are invalid.

      return;
    }
    if (!FieldAnalyzer.isEnabled(input)) {
      throw DbException.invalid("BM25 function input field must set enable_analyzer to true");
    }
    String multiAnalyzerParams = input.typeParams().get(FieldAnalyzer.MULTI_PARAMS);
    if (multiAnalyzerParams != null && input.typeParams().containsKey(FieldAnalyzer.PARAMS)) {
      throw DbException.invalid(
          "field " + input.name() + " analyzer params should be none if has multi analyzer params");
    }
    // With several analyzers, another field names the analyzer of each row.
    String byField = FieldAnalyzer.of(input).byField();
    if (byField == null) {
      return;
    }
    @Nullable FieldSchema selector = schema.field(byField);
    if (selector == null) {
      throw DbException.invalid(
          "multi analyzer dependent field "
              + byField
              + " not exist in collection "
              + schema.name());
    }
    if (selector.type() != DataType.VARCHAR) {
      throw DbException.invalid(
          "multi analyzer params now only support by string field, but field "
              + byField
              + " is not string");
    }
  }

  private static void checkOutput(FunctionSchema function, FieldSchema output) {
    String suffix = ": function " + function.name() + ", field " + output.name();
    if (output.isPrimaryKey()) {
      throw DbException.invalid("function output field cannot be primary key" + suffix);
    }
    if (output.flags().partitionKey() || output.flags().clusteringKey()) {
      throw DbException.invalid(
          "function output field cannot be partition key or clustering key" + suffix);
    }
    if (output.isNullable() && function.type() != FunctionType.TEXT_EMBEDDING) {
      throw DbException.invalid("function output field cannot be nullable" + suffix);
    }
    if (function.outputs().size() != 1) {
      throw DbException.invalid(
          function.type().wireName()
              + " function only need 1 output field, but got "
              + function.outputs().size());
    }
    if (function.type() == FunctionType.TEXT_EMBEDDING) {
      if (output.type() != DataType.FLOAT_VECTOR && output.type() != DataType.INT8_VECTOR) {
        throw DbException.invalid(
            "TextEmbedding function output field must be a FloatVector or Int8Vector field");
      }
      return;
    }
    boolean isMinHash = function.type() == FunctionType.MIN_HASH;
    DataType type = isMinHash ? DataType.BINARY_VECTOR : DataType.SPARSE_FLOAT_VECTOR;
    if (output.type() != type) {
      throw DbException.invalid(
          function.type().wireName()
              + " function output field must be a "
              + type.wireName()
              + " field, but got "
              + output.type().wireName());
    }
    if (isMinHash) {
      // Throws if the parameters are invalid.
      MinHashFunctionParams.read(function, output);
    }
  }
}
