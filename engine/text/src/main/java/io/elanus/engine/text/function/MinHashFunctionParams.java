package io.elanus.engine.text.function;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import java.util.Locale;
import java.util.Map;

/// The parameters of a MinHash function.
///
/// @param numHashes the number of 32-bit components in a signature
/// @param shingleSize the number of consecutive terms or bytes in a shingle
/// @param isByteLevel whether shingles consist of UTF-8 bytes (`token_level=char`) instead of terms
/// @param isSha1 whether shingles are hashed with SHA-1 instead of XXH3
public record MinHashFunctionParams(
    int numHashes, int shingleSize, boolean isByteLevel, boolean isSha1, long seed) {
  private static final int HASH_BITS = 32;
  private static final int DEFAULT_SHINGLE = 3;
  private static final long DEFAULT_SEED = 1234;

  /// Parses a function's parameters. Names are case-insensitive, and unknown names are ignored.
  ///
  /// @throws DbException `PARAMETER_INVALID` if a value is invalid or conflicts with the dimension
  ///   of `output`
  public static MinHashFunctionParams read(FunctionSchema function, FieldSchema output) {
    // Stays 0 if the parameter is absent; the dimension then decides.
    int numHashes = 0;
    int shingleSize = DEFAULT_SHINGLE;
    boolean isByteLevel = false;
    boolean isSha1 = false;
    long seed = DEFAULT_SEED;
    for (Map.Entry<String, String> param : function.params().entrySet()) {
      String name = param.getKey().toLowerCase(Locale.ROOT);
      String value = param.getValue();
      switch (name) {
        case "num_hashes" -> numHashes = positive(name, value);
        case "shingle_size" -> shingleSize = positive(name, value);
        case "hash_function" -> isSha1 = isSha1(value);
        case "token_level" -> isByteLevel = isByteLevel(value);
        case "seed" -> seed = number(name, value);
        default -> {}
      }
    }
    int dim = output.dim();
    if (numHashes == 0 && (dim <= 0 || dim % HASH_BITS != 0)) {
      throw DbException.invalid(
          String.format(
              Locale.ROOT,
              "minhash function output field '%s' dim %d is not multiple of 32 (one minhash"
                  + " signature size)",
              output.name(),
              dim));
    }
    if (numHashes != 0 && dim != (long) numHashes * HASH_BITS) {
      throw DbException.invalid(
          String.format(
              Locale.ROOT,
              "minhash function output field '%s' dim %d does not match expected dim %d (numHashes"
                  + " %d * one minhash signature size of 32bit)",
              output.name(),
              dim,
              (long) numHashes * HASH_BITS,
              numHashes));
    }
    return new MinHashFunctionParams(dim / HASH_BITS, shingleSize, isByteLevel, isSha1, seed);
  }

  private static boolean isSha1(String value) {
    return switch (value.toLowerCase(Locale.ROOT)) {
      case "xxhash", "xxhash64" -> false;
      case "sha1" -> true;
      default ->
          throw DbException.invalid(
              "unknown hash function: " + value + " (expected 'xxhash64' or 'sha1')");
    };
  }

  private static boolean isByteLevel(String value) {
    return switch (value.toLowerCase(Locale.ROOT)) {
      case "char", "character" -> true;
      case "word" -> false;
      default ->
          throw DbException.invalid(
              "unknown token_level: " + value + " (expected 'char' or 'word')");
    };
  }

  private static long number(String name, String value) {
    try {
      return Long.parseLong(value);
    } catch (NumberFormatException e) {
      throw DbException.invalid("param " + name + ":" + value + " is not a number").causedBy(e);
    }
  }

  private static int positive(String name, String value) {
    long number = number(name, value);
    if (number <= 0) {
      throw DbException.invalid("param " + name + ":" + value + " must be positive");
    }
    return (int) Math.min(number, Integer.MAX_VALUE);
  }
}
